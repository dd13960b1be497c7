/** The backups in one location: reads and writes the files of chains, with or without encryption. */

import { createHash } from 'node:crypto';
import { basename, resolve } from 'node:path';
import type { Span } from './coverage.js';
import { BackupError, Damage, Missing, Unreadable } from './errors.js';
import { type Changes, decodeChanges, encodeChanges, isFormat1 } from './format/change-file.js';
import { coverageTrailer, splitTrailer } from './format/coverage-trailer.js';
import { EncryptionKey } from './format/encryption.js';
import { gunzip, gzip } from './format/gzip.js';
import {
  type ChangeSpan,
  changesFolder,
  changesName,
  checksumPath,
  clusterOf,
  databaseBytesOf,
  encryptedSuffix,
  type HistoryPoint,
  infoPath,
  isCompressed,
  paddedIndex,
  parseChangesName,
  parseSnapshotName,
  readCheckPath,
  restoresFolder,
  type StoredChanges,
  type StoredFile,
  snapshotName,
  snapshotsFolder,
  subfolderOf,
  timeText,
  verifiedPath,
} from './format/names.js';
import { defaultCompressAboveBytes, type S3Options } from './options.js';
import { FolderStore } from './store/folder-store.js';
import { parseLocation } from './store/location.js';
import { type ObjectStore, type Pieces, wholeOf } from './store/object-store.js';
import { S3Client } from './store/s3-client.js';
import { S3Store } from './store/s3-store.js';

/** The settings for opening a repository. They can be sent to another thread or process. */
export interface RepositoryConfig {
  readonly place: string;
  readonly s3: S3Options;
  /** The encryption secret, as `readKeyFile` returns it. */
  readonly secret: string | undefined;
}

export const backupFormat = 2;

/** The content of `chain.readJson`. */
export interface ChainInfo {
  readonly format: number;
  /** Empty if the chain is not encrypted. */
  readonly keyId: string;
  /** An earlier chain of the same cluster, or an empty string. */
  readonly follows: string;
  /** Why no earlier chain was continued. Empty if there was none. */
  readonly reason: string;
}

export interface NamedChain {
  readonly name: string;
  /** Undefined if `chain.readJson` is missing or damaged. */
  readonly info: ChainInfo | undefined;
}

/** Receives the path of each file that is not part of a backup. */
export type ForeignFileListener = (path: string) => void;

const smallFileBytesMax = 64 << 10;

export function openRepository({ place, s3, secret }: RepositoryConfig, compressAboveBytes?: number): Repository {
  const found = parseLocation(place);
  if (!found.ok) throw new BackupError(`the backup location is invalid: ${found.why}`);
  const { value } = found;
  const store =
    value.kind === 'folder'
      ? new FolderStore(resolve(value.path))
      : new S3Store(new S3Client(value.bucket, s3), value, s3);
  return new Repository(store, secret === undefined ? undefined : new EncryptionKey(secret), compressAboveBytes);
}

export class Repository {
  constructor(
    readonly store: ObjectStore,
    readonly key: EncryptionKey | undefined,
    /** Larger snapshots are compressed. */
    readonly compressAboveBytes = defaultCompressAboveBytes,
  ) {}

  /** Oldest first. */
  async chainNames(onForeign?: ForeignFileListener): Promise<string[]> {
    const names: string[] = [];
    for await (const { name, isFolder } of this.store.list('')) {
      if (isFolder && clusterOf(name) !== undefined) names.push(name);
      else if (name !== restoresFolder && name !== readCheckPath) onForeign?.(name);
    }
    return names.sort();
  }

  async beginChain(chain: string, origin: Pick<ChainInfo, 'follows' | 'reason'>): Promise<ChainInfo> {
    await this.store.makeFolder(snapshotsFolder(chain));
    await this.store.makeFolder(changesFolder(chain));
    const info = { format: backupFormat, keyId: this.key?.id ?? '', ...origin };
    await this.putInfo(chain, info);
    // Read the file back. On a write-only store, every new chain would look broken and trigger yet another.
    await wholeOf(this.store.get(infoPath(chain)));
    return info;
  }

  /** Writes a test file and reads it back, or throws. This tells a damaged chain from a store that denies all reads. */
  async checkReadAccess(): Promise<void> {
    const read = () => wholeOf(this.store.get(readCheckPath));
    // A store may forbid overwriting the file of an earlier check.
    await this.#putText(readCheckPath, '\n').catch((cause: unknown) => read().catch(() => Promise.reject(cause)));
    await read().finally(() => this.store.remove(readCheckPath).catch(() => {}));
  }

  putInfo(chain: string, info: ChainInfo): Promise<void> {
    return this.#putText(infoPath(chain), `${JSON.stringify(info, null, 2)}\n`);
  }

  /** Reads `chain.readJson`. Returns undefined if it is missing or damaged. */
  async info(chain: string): Promise<ChainInfo | undefined> {
    const { format, keyId = '', follows = '', reason = '' } = await this.#readJson(infoPath(chain));
    if (typeof format !== 'number' || typeof keyId !== 'string') return undefined;
    return typeof follows === 'string' && typeof reason === 'string' ? { format, keyId, follows, reason } : undefined;
  }

  /** Whether `chain.readJson` exists and is not empty. Throws if this member is not allowed to read it. */
  async hasInfo(chain: string): Promise<boolean> {
    try {
      return (await wholeOf(this.store.get(infoPath(chain)))).length > 0;
    } catch (cause) {
      if (cause instanceof Missing) return false;
      throw cause;
    }
  }

  /** When the cluster last verified a chain; 0 if it never did. */
  async verifiedMs(chain: string): Promise<number> {
    return Date.parse(String((await this.#readJson(verifiedPath(chain))).time)) || 0;
  }

  putVerified(chain: string, { revision, timeMs }: HistoryPoint): Promise<void> {
    return this.#putText(verifiedPath(chain), `${JSON.stringify({ time: timeText(timeMs), revision })}\n`);
  }

  /** Oldest first. */
  async snapshots(chain: string, onForeign?: ForeignFileListener): Promise<StoredFile[]> {
    const files: StoredFile[] = [];
    for await (const { name, isFolder, sizeBytes } of this.store.list(snapshotsFolder(chain))) {
      const path = snapshotsFolder(chain) + name;
      const mark = isFolder ? undefined : parseSnapshotName(name);
      if (mark !== undefined) files.push({ ...mark, path, sizeBytes });
      else if (parseSnapshotName(name.replace(/\.sha256$/, '')) === undefined) onForeign?.(path);
    }
    return files;
  }

  /** Yields the change files that end at `fromIndex` or later, ordered by end index. */
  async *changes(
    { name: chain, info }: NamedChain,
    fromIndex = 0,
    onForeign?: ForeignFileListener,
  ): AsyncIterable<StoredChanges> {
    const folder = changesFolder(chain);
    let unlistedFolder: string | undefined;
    for await (const { name, isFolder, sizeBytes } of this.store.walk(folder, listingStart(info, fromIndex))) {
      const path = folder + name;
      if (isFolder && /^[\d/]{16,}$/.test(name)) {
        unlistedFolder = path;
        continue;
      }
      const span = parseChangesName(name.replace(/^(\d{16}\/)+/, ''));
      if (span === undefined) onForeign?.(path);
      else if (span.index >= fromIndex) {
        unlistedFolder = undefined;
        yield Object.assign(span, { path, sizeBytes });
      }
    }
    // Fail, because no later file would reveal the gap, and the chain would seem to end here.
    if (unlistedFolder !== undefined) throw new Unreadable(unlistedFolder, 'the folder cannot be listed');
  }

  /** Stores a change file. `coverage` describes the entire chain, including this file. */
  async putChanges(chain: string, span: ChangeSpan, changes: Changes, coverage: readonly Span[]): Promise<void> {
    const folder = changesFolder(chain) + subfolderOf(span.index);
    if (folder !== changesFolder(chain)) await this.store.makeFolder(folder);
    const plainPath = folder + changesName(span);
    const path = this.#storedPath(plainPath);
    const plain = encodeChanges(plainPath, changes);
    const body = this.key === undefined ? plain : await wholeOf(this.key.encrypt(path, [plain]));
    await this.store.put(path, [body, coverageTrailer(coverage)], body.length);
  }

  /** Reads the coverage trailer, which needs no key. Returns undefined for format 1. */
  async readCoverage({ path }: StoredChanges): Promise<readonly Span[] | undefined> {
    return splitTrailer(path, await wholeOf(this.store.get(path, true))).coverage;
  }

  async readChanges({ path, first, index }: StoredChanges): Promise<Changes> {
    const plainPath = path.endsWith(encryptedSuffix) ? path.slice(0, -encryptedSuffix.length) : path;
    const { body, coverage } = splitTrailer(path, await wholeOf(this.store.get(path, true)));
    const plain = await wholeOf(this.#decrypted(path, [body]));
    const changes = decodeChanges(plainPath, plain);
    if (coverage === undefined && !isFormat1(plain)) throw new Damage(path, 'is damaged: it is truncated');
    const { entries } = changes;
    if (entries.length !== index - first + 1 || entries.some((entry, i) => entry.index !== first + i))
      throw new Damage(path, `is damaged: it does not contain entries ${first} to ${index}`);
    return changes;
  }

  /** Stores a database as `etcdctl snapshot save` would: followed by its SHA-256. Returns the path. */
  async putSnapshot(chain: string, mark: HistoryPoint, database: Pieces, sizeBytes: number): Promise<string> {
    const compresses = sizeBytes > this.compressAboveBytes;
    const sum = createHash('sha256');
    async function* withDigest() {
      for await (const piece of database) {
        sum.update(piece);
        yield piece;
      }
      const digest = sum.copy().digest();
      sum.update(digest);
      yield digest;
    }
    const path = this.#storedPath(snapshotsFolder(chain) + snapshotName(mark, compresses ? sizeBytes : undefined));
    const content = compresses ? gzip(withDigest()) : withDigest();
    await this.store.put(path, this.key?.encrypt(path, content) ?? content, sizeBytes);
    // The embedded digest cannot detect a swap with another valid snapshot, so store a separate checksum. Encryption
    // already detects that.
    if (this.key === undefined)
      await this.#putText(checksumPath(path), `${sum.digest('hex')}  ${basename(path, '.gz')}\n`);
    return path;
  }

  /** Throws if a file is missing or archived. */
  async probe({ path }: StoredFile): Promise<void> {
    for await (const _ of this.store.get(path, true)) return;
  }

  /** Streams a snapshot, decrypted and decompressed. The data is valid only if the iteration ends without an error. */
  async *readSnapshot(file: StoredFile): AsyncIterable<Uint8Array> {
    const { path } = file;
    const digestBytes = 32;
    const sum = createHash('sha256');
    let tail = Buffer.alloc(0);
    const content = this.#decrypted(path, this.store.get(path, true));
    for await (const piece of isCompressed(file)
      ? gunzip(path, content, databaseBytesOf(file) + digestBytes)
      : content) {
      const joined = Buffer.concat([tail, piece]);
      sum.update(joined.subarray(0, -digestBytes));
      tail = joined.subarray(-digestBytes);
      yield piece;
    }
    if (!sum.copy().digest().equals(tail)) throw new Damage(path, 'is damaged: checksum mismatch');
    const recorded = this.key === undefined ? await this.#readText(checksumPath(path)) : undefined;
    if (recorded !== undefined && !recorded.startsWith(sum.update(tail).digest('hex')))
      throw new Damage(path, `is the wrong file: its checksum does not match ${basename(checksumPath(path))}`);
  }

  close(): void {
    this.store.close();
  }

  #storedPath(plainPath: string): string {
    return this.key === undefined ? plainPath : plainPath + encryptedSuffix;
  }

  #decrypted(path: string, stored: Pieces): Pieces {
    const isEncrypted = path.endsWith(encryptedSuffix);
    if (isEncrypted && this.key === undefined)
      throw new Damage(path, 'is encrypted: pass its key with --encryption-key-file');
    if (!isEncrypted && this.key !== undefined) throw new Damage(path, 'is the wrong file: it is not encrypted');
    return this.key?.decrypt(path, stored) ?? stored;
  }

  #putText(path: string, text: string): Promise<void> {
    return this.store.put(path, [Buffer.from(text)], text.length);
  }

  /** Reads a small text file, or the start of a large one. Returns undefined if it is missing or unreadable. */
  async #readText(path: string): Promise<string | undefined> {
    let text = '';
    try {
      for await (const piece of this.store.get(path)) {
        text += Buffer.from(piece).toString();
        if (text.length > smallFileBytesMax) break;
      }
      return text;
    } catch (cause) {
      if (cause instanceof Damage) return undefined;
      throw cause;
    }
  }

  /** Reads a JSON object. Returns an empty object if the file is missing or invalid. */
  async #readJson(path: string): Promise<Readonly<Record<string, unknown>>> {
    const text = await this.#readText(path);
    try {
      return { ...JSON.parse(text?.trim() ?? '{}') };
    } catch {
      return {};
    }
  }
}

/** A path that sorts before all change files that end at `index` or later. */
function listingStart(info: ChainInfo | undefined, index: number): string {
  if (index === 0) return '';
  if (info?.format === 1) return paddedIndex(index);
  const path = subfolderOf(index) + paddedIndex(index);
  // If the format is unknown, use only the first path segment, which sorts early enough for both.
  return info === undefined ? path.replace(/\/.*/, '') : path;
}
