/** An open manifest file (see `manifest-format.ts`). It has a temporary name while it is being created. */
import { randomInt } from 'node:crypto';
import { closeSync, fstatSync, ftruncateSync, open, openSync, readSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { canMoveOpenFiles, rename, renameNow, syncFile, syncFileNow, syncFolderNow } from '../platform.js';
import { type DiskReserve, isDiskFull, writeFullyNow } from '../space/room.js';
import { withDescriptor } from '../spare-descriptors.js';
import { entryHeaderBytes, type LargeValue, type Page, type Value } from './entry-table.js';
import {
  bytesOf,
  encodeHeader,
  frameHeaderBytes,
  headerBytes,
  type ManifestContent,
  sealFrame,
} from './manifest-format.js';
import { type RetryWrite, writeFully, writeWithReserve } from './write-blocks.js';

/** The target size of a frame. Its last entry may exceed it. */
const frameBytes = 128 << 10;

const unfinishedOf = (path: string): string => `${path}.tmp`;
const openForUse = (path: string): number => withDescriptor(() => openSync(path, 'r+'));

function createUnfinished(path: string, room: DiskReserve | undefined): number {
  const create = () => withDescriptor(() => openSync(unfinishedOf(path), 'w+', 0o600));
  return room ? room.creating(create) : create();
}

export type ReadLarge = (large: LargeValue, name: Bytes) => Bytes;

export class Manifest {
  /** The appended length and the synced length. */
  length: number;
  syncedBytes: number;
  #file: number | undefined;
  /** Large values that were appended, with their offsets in this file. */
  readonly #placed: [LargeValue, number][] = [];

  private constructor(
    readonly path: string,
    file: number,
    readonly salt = randomInt(2 ** 32),
    length = headerBytes,
  ) {
    this.#file = file;
    this.length = this.syncedBytes = length;
  }

  /** Opens an existing manifest, and truncates any torn write. */
  static open(path: string, { salt, syncedBytes, length }: ManifestContent, room?: DiskReserve): Manifest {
    rmSync(unfinishedOf(path), { force: true });
    const file = openForUse(path);
    const manifest = new Manifest(path, file, salt, length);
    try {
      if (fstatSync(file).size === syncedBytes) return manifest;
      // Rewrite the unsynced tail, because after a failed sync the page cache holds bytes that it will never flush.
      manifest.#writeNow(manifest.#read({ offset: syncedBytes, length: length - syncedBytes }), syncedBytes, room);
      ftruncateSync(file, length);
      syncFileNow(file);
      return manifest;
    } catch (cause) {
      manifest.close();
      throw cause;
    }
  }

  /** Creates the file atomically. `fill` supplies its entries. */
  static createNow(path: string, room: DiskReserve | undefined, fill: (add: (page: Page) => void) => void): void {
    const manifest = new Manifest(path, createUnfinished(path, room));
    const pages: Page[] = [];
    let bytes = 0;
    const flush = () => {
      for (const frame of manifest.#framesOf(pages.splice(0))) manifest.#writeNow(frame, manifest.length, room);
      bytes = 0;
    };
    try {
      fill((page) => {
        pages.push(page);
        bytes += page.end;
        if (bytes >= frameBytes) flush();
      });
      flush();
      manifest.#writeNow(manifest.#header, 0, room);
      syncFileNow(manifest.#descriptor);
      renameNow(unfinishedOf(path), path);
      syncFolderNow(dirname(path));
    } finally {
      manifest.discard();
    }
  }

  /** Creates the file that will `replace` this one. */
  async beginNext(room: DiskReserve | undefined): Promise<Manifest> {
    const opening = promisify(open)(unfinishedOf(this.path), 'w+', 0o600);
    return new Manifest(this.path, await opening.catch(() => createUnfinished(this.path, room)));
  }

  /** Renames this file over `old`. If this fails, `old` is still in use. Otherwise the caller must sync the folder. */
  async replace(old: Manifest, repeat: RetryWrite | undefined, replaced: () => void): Promise<void> {
    await writeWithReserve(this.#descriptor, this.#header, 0, repeat);
    await this.sync();
    if (canMoveOpenFiles()) await rename(unfinishedOf(this.path), this.path);
    else {
      old.close();
      try {
        renameNow(unfinishedOf(this.path), this.path);
      } catch (cause) {
        old.#file = openForUse(this.path);
        throw cause;
      }
    }
    this.#adoptValues();
    replaced();
    old.close();
  }

  get #descriptor(): number {
    check(this.#file !== undefined, 'the catalog is not used after it is closed');
    return this.#file;
  }

  get #header(): Bytes {
    return encodeHeader({ salt: this.salt, syncedBytes: this.length });
  }

  bytesOf(value: Value): Bytes {
    return bytesOf(value, this.path, this.#read);
  }

  readonly #read = ({ offset, length }: Pick<LargeValue, 'offset' | 'length'>): Bytes => {
    const bytes = new Uint8Array(length);
    return length === 0 ? bytes : bytes.subarray(0, readSync(this.#descriptor, bytes, 0, length, offset));
  };

  #writeNow(bytes: Bytes, offset: number, room: DiskReserve | undefined): void {
    const write = () => writeFullyNow(this.#descriptor, bytes, offset);
    try {
      write();
    } catch (cause) {
      if (room === undefined) throw cause;
      room.repeatOptional(cause, bytes.length, write);
    }
  }

  /** Resolves when the changes are durable. */
  async commit(changes: readonly Page[], repeat: RetryWrite | undefined): Promise<void> {
    await this.append(changes, repeat);
    await this.sync();
    this.#adoptValues();
    // The header may lag. The next commit syncs it.
    await writeFully(this.#descriptor, this.#header, 0).catch((cause: unknown) => {
      if (!isDiskFull(cause)) throw cause;
    });
  }

  /** `read` supplies the large values that are no longer in memory. */
  async append(pages: readonly Page[], repeat: RetryWrite | undefined, read?: ReadLarge): Promise<void> {
    for (const frame of this.#framesOf(pages, read))
      await writeWithReserve(this.#descriptor, frame, this.length, repeat);
  }

  async sync(): Promise<void> {
    await syncFile(this.#descriptor);
    this.syncedBytes = this.length;
  }

  /** Yields the frames. The caller must write each one at `length` before requesting the next. */
  *#framesOf(pages: readonly Page[], read: ReadLarge = (large) => this.bytesOf(large)): Generator<Bytes> {
    const parts: Bytes[] = [];
    let size = frameHeaderBytes;
    for (const [number, { bytes, end, large }] of pages.entries()) {
      parts.push(bytes.subarray(0, end));
      if (large !== undefined) {
        parts.push(large.bytes ?? read(large, bytes.subarray(entryHeaderBytes, end)));
        this.#placed.push([large, this.length + size + end]);
      }
      size += end + (large?.length ?? 0);
      const isLast = number === pages.length - 1;
      if (size < frameBytes && !isLast) continue;
      yield sealFrame(
        concatBytes([new Uint8Array(frameHeaderBytes), ...parts.splice(0)]),
        this.length,
        this.salt,
        isLast,
      );
      this.length += size;
      size = frameHeaderBytes;
    }
  }

  #adoptValues(): void {
    for (const [large, offset] of this.#placed.splice(0)) {
      large.bytes = undefined;
      large.offset = offset;
    }
  }

  /** Closes a file that was being created, and deletes it unless it has its final name. */
  discard(): void {
    this.close();
    try {
      rmSync(unfinishedOf(this.path), { force: true });
    } catch {
      // The next start deletes the leftover file.
    }
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }
}
