/**
 * The catalog holds the named records and lists the value files. A commit of the catalog commits the entire store:
 * bytes of a value file beyond the length recorded here were never committed.
 *
 * Commits are appended to the manifest. When half of the manifest is outdated, a checkpoint is written into a new file
 * in the background. That file receives the commits made in the meantime, and then replaces the old file.
 *
 * A drop list is an entry that names rows of a value file which a compaction has dropped. Large entries are not kept in
 * memory, so a checkpoint copies them from the old manifest, and fails if they are damaged there.
 */

import { type Bytes, utf8 } from '../../base/bytes.js';
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { RecordVisitor } from '../../mvcc/value-store.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import type { Io } from '../io.js';
import { eachOldEntry, removeOldCatalog } from '../migrations/old-catalog.js';
import { codeOf } from '../platform.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import { hasBit, packedEntryBytes } from './block-index.js';
import {
  eachRow,
  fileEntryName,
  fileNumberIn,
  indexChunkIn,
  isDropList,
  manifestIn,
  readStoredFile,
  recordName,
  type StoredFile,
  storedFileBytes,
} from './catalog-entries.js';
import type { ValueFileUpdate } from './changes.js';
import { type EntryTable, type Page, pageOf, scanPages } from './entry-table.js';
import { Manifest, type ReadLarge } from './manifest.js';
import { entryValueOf, headerBytes, readManifest } from './manifest-format.js';
import type { ValueFile } from './value-file.js';

const blocksPerChunk = 256;
/** The outdated bytes that justify a checkpoint. After a failure, this many more must be appended before a retry. */
const outdatedBytesMin = 512 << 10;

/** The records of one commit: its changes, and the full set. */
export interface SealedRecords {
  readonly changes: readonly Page[];
  readonly all: readonly Page[];
}

export interface RecordsView {
  scan(bucket: string, from: Bytes, visit: RecordVisitor): void;
  close(): void;
}

export interface CatalogDeps {
  readonly io: Io;
  readonly reserve?: DiskReserve | undefined;
  readonly valueFile: (number: number) => ValueFile | undefined;
  /** Returns a bitmap of the file's rows whose drop is committed, or undefined while a commit is pending. */
  readonly committedDrops: (valueFile: ValueFile) => Uint32Array | undefined;
  /** Called when no checkpoint can succeed, because a large value that is not in memory is damaged on disk. */
  readonly onDamage: (cause: DamagedFile) => void;
  /** Requests a call to `maintain`. */
  readonly wake: () => void;
  /** Called when a checkpoint has failed. */
  readonly onCheckpointFailed: (reason: string) => void;
}

interface Checkpoint {
  next: Manifest | undefined;
  isWritten: boolean;
  readonly commits: (readonly Page[])[];
}

export class Catalog {
  manifest: Manifest;
  readonly #folder: string;
  readonly #deps: CatalogDeps;
  readonly #records: EntryTable;
  /** The value files' entries. They change only immediately before a commit. */
  readonly #files: EntryTable;
  #committedRecords: readonly Page[];
  #openViews = 0;
  #checkpoint: Checkpoint | undefined;
  #writing: Promise<void> | undefined;
  /** The manifest's length when the last checkpoint failed, which delays the next attempt. */
  #lengthAtFailure = 0;
  #isRetrying = false;
  /** The failure callback of `rewrite`. While it is set, a checkpoint is due. */
  #onRewriteFailed: (() => void) | undefined;
  /** The value file whose unreadable drop list has stopped a checkpoint. */
  #fileWithBadDropList: number | undefined;
  /** Files whose drop lists were rewritten in this manifest. Once each, so that a failing disk cannot cause a loop. */
  readonly #dropListsRewritten = new Set<number>();

  /** Creates the catalog if there is none, and migrates one of an older format. */
  constructor(folder: string, deps: CatalogDeps) {
    this.#folder = folder;
    this.#deps = deps;
    const { io } = deps;
    const path = manifestIn(folder);
    const fill = (add: (page: Page) => void) => eachOldEntry(io, folder, (name, value) => add(pageOf(name, value)));
    if (!io.exists(path)) Manifest.createNow(io, path, deps.reserve, fill);
    // The previous process may have died between renaming a new manifest and syncing the folder. If we appended commits
    // to it, a power failure could still bring back the old manifest, and lose them.
    else io.syncFolderNow(folder);
    const source = new DatabaseFile(path, io);
    try {
      const content = readManifest(path, source);
      removeOldCatalog(io, folder);
      this.#records = content.records;
      this.#files = content.files;
      this.manifest = Manifest.open(io, path, content, deps.reserve);
    } finally {
      source.close();
    }
    this.#committedRecords = this.#records.snapshot();
  }

  /** The catalog's size, excluding outdated entries. */
  get sizeBytes(): number {
    return headerBytes + this.memoryBytes + this.#records.largeBytes + this.#files.largeBytes;
  }

  get memoryBytes(): number {
    return this.#records.smallBytes + this.#files.smallBytes;
  }

  /** True while a checkpoint is replacing the manifest, so that its path may already refer to the new file. */
  get isSwitching(): boolean {
    return this.#checkpoint?.isWritten === true;
  }

  get(bucket: string, key: Bytes): Bytes | undefined {
    const value = this.#records.get(recordName(bucket, key));
    return value && this.manifest.bytesOf(value);
  }

  set(bucket: string, key: Bytes, value: Bytes | undefined): void {
    this.#records.change(recordName(bucket, key), value && entryValueOf(value));
  }

  /** Visits records in key order, starting at `from`, until the visitor returns false. The scan reads a snapshot. */
  scan(bucket: string, from: Bytes, visit: RecordVisitor, pages = this.#records.snapshot()): void {
    scanPages(pages, recordName(bucket, from), utf8(`${bucket}\x01`), (name, value) =>
      visit(name.slice(bucket.length + 1), this.manifest.bytesOf(value)),
    );
  }

  /**
   * Opens a point-in-time view of the records. No checkpoint starts while it is open, because the new file would lack
   * the view's large values.
   */
  view(): RecordsView {
    const pages = this.#records.snapshot();
    this.#openViews++;
    const close = () => {
      if (--this.#openViews === 0 && this.#onRewriteFailed !== undefined) this.#deps.wake();
    };
    return { scan: (bucket, from, visit) => this.scan(bucket, from, visit, pages), close };
  }

  /** Captures the records for one commit. Later changes go to the next commit. */
  seal(): SealedRecords {
    return { changes: this.#records.takeChanges(), all: this.#records.snapshot() };
  }

  /** Records everything that a commit has changed in a value file. `commit` must follow in the same turn. */
  writeUpdate(update: ValueFileUpdate): void {
    for (const [name, value] of entriesOfUpdate(update, update.valueFile.dropLists))
      this.#files.change(name, entryValueOf(value));
    if (update.dropped.length > 0) update.valueFile.dropLists++;
  }

  removeValueFile(valueFile: ValueFile): void {
    for (const name of entryNamesOf(valueFile)) this.#files.change(name, undefined);
  }

  /** Calls `open` for each value file, and loads the file's block index and dropped rows. */
  loadValueFiles(open: (stored: StoredFile) => ValueFile): void {
    const pages = this.#files.snapshot();
    const each = (kind: 'S' | 'I' | 'D', from: number, to: number, visit: (value: Bytes, name: Bytes) => void) =>
      scanPages(pages, fileEntryName(kind, from), fileEntryName(kind, to), (name, value) =>
        visit(this.manifest.bytesOf(value), name),
      );
    each('S', 0, Number.MAX_SAFE_INTEGER, (value, name) => {
      const valueFile = open(readStoredFile(name, value));
      const { number, index } = valueFile;
      each('I', number, number + 1, (chunk) => index.unpack(chunk));
      index.trim();
      each('D', number, number + 1, (list) => eachRow(list, (row) => valueFile.markDropped(row, 0)));
    });
  }

  /** Makes the file updates and these records durable together. One commit runs at a time. */
  async commit(records: readonly SealedRecords[] = []): Promise<void> {
    const { reserve } = this.#deps;
    const changes = [...records.flatMap((each) => each.changes), ...this.#files.takeChanges()];
    if (changes.length > 0) await this.manifest.commit(changes, reserve?.retryWrite.bind(reserve));
    this.#committedRecords = records.at(-1)?.all ?? this.#committedRecords;
    this.#checkpoint?.commits.push(changes);
  }

  /** Requests a checkpoint to replace a damaged manifest. Calls `onFailure` if a live large record is damaged. */
  rewrite(onFailure: () => void): void {
    this.#onRewriteFailed = onFailure;
    this.#deps.wake();
  }

  /** Begins or completes a checkpoint if that is due. No commit may run until this has settled. */
  async maintain(): Promise<void> {
    const { reserve, wake } = this.#deps;
    const retry = reserve?.retryOptionalWrite.bind(reserve);
    const [old, running] = [this.manifest, this.#checkpoint];
    if (running?.isWritten && running.next !== undefined) {
      const { next, commits } = running;
      await this.#tryCheckpoint(async () => {
        await next.append(commits.flat(), retry, this.#readLarge);
        await next.replace(old, retry, () => {
          this.manifest = next;
          this.#checkpoint = this.#onRewriteFailed = undefined;
          this.#lengthAtFailure = 0;
          this.#isRetrying = false;
          this.#dropListsRewritten.clear();
        });
      });
      if (this.manifest === next) await this.#deps.io.syncFolder(this.#folder);
    } else if (running === undefined && this.#fileWithBadDropList !== undefined) {
      await this.#rewriteDropLists(this.#fileWithBadDropList);
    } else if (running === undefined && this.#isCheckpointDue) {
      const pages = [...this.#files.snapshot(), ...this.#committedRecords];
      const checkpoint: Checkpoint = { next: undefined, isWritten: false, commits: [] };
      this.#checkpoint = checkpoint;
      this.#writing = this.#tryCheckpoint(async () => {
        checkpoint.next = await old.beginNext(reserve);
        await checkpoint.next.append(pages, retry, this.#readLarge);
        await checkpoint.next.sync();
        checkpoint.isWritten = true;
        wake();
      });
    }
  }

  /** Replaces a file's drop lists from memory. The first gets all rows, and the others remain as empty lists. */
  async #rewriteDropLists(number: number): Promise<void> {
    const valueFile = this.#deps.valueFile(number);
    if (valueFile !== undefined) {
      const bits = this.#deps.committedDrops(valueFile);
      if (bits === undefined) return;
      const rows: number[] = [];
      for (let row = 0; row < valueFile.rows; row++) if (hasBit(bits, row)) rows.push(row);
      for (let sequence = 0; sequence < valueFile.dropLists; sequence++)
        this.#files.change(fileEntryName('D', number, sequence), entryValueOf(dropListOf(sequence === 0 ? rows : [])));
      await this.commit();
    }
    this.#dropListsRewritten.add(number);
    this.#fileWithBadDropList = undefined;
    this.#deps.wake();
  }

  /**
   * Reads a large value for a checkpoint. A damaged one would fail every checkpoint, and the manifest would grow
   * without end. So block indexes are taken from memory, and a damaged drop list is rewritten from memory before the
   * next attempt. A large record has no other copy, and its damage is reported.
   */
  readonly #readLarge: ReadLarge = (large, name) => {
    const chunk = indexChunkIn(name);
    const from = (chunk ?? 0) * blocksPerChunk;
    const index = chunk === undefined ? undefined : this.#deps.valueFile(fileNumberIn(name))?.index;
    const packed = index?.pack(from, from + large.length / packedEntryBytes);
    if (packed && checksum(packed, 0, packed.length, 0) === large.sum) return packed;
    try {
      return this.manifest.bytesOf(large);
    } catch (cause) {
      if (isDropList(name) && !this.#dropListsRewritten.has(fileNumberIn(name)))
        this.#fileWithBadDropList = fileNumberIn(name);
      throw codeOf(cause) === 'EIO' ? new DamagedFile(this.manifest.path, errorText(cause), { cause }) : cause;
    }
  };

  get #isCheckpointDue(): boolean {
    const { length } = this.manifest;
    if (this.#openViews > 0) return false;
    const isRewriteRequested = this.#onRewriteFailed !== undefined;
    if (isRewriteRequested) return true;
    const dueLength = Math.max(2 * this.sizeBytes, this.#lengthAtFailure) + this.#deps.io.scaled(outdatedBytesMin);
    if (length < dueLength) return false;
    return (this.#deps.reserve?.spareBytes() ?? Infinity) > this.sizeBytes;
  }

  async #tryCheckpoint(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (cause) {
      if (isBug(cause)) throw cause;
      this.#dropCheckpoint();
      this.#deps.onCheckpointFailed(errorText(cause));
      if (this.#fileWithBadDropList !== undefined) return this.#deps.wake();
      const isDamage = cause instanceof DamagedFile && this.#onRewriteFailed === undefined;
      // Try once more: the read may succeed, or the record may have been replaced meanwhile.
      this.#isRetrying = isDamage && !this.#isRetrying;
      if (this.#isRetrying) return this.#deps.wake();
      this.#lengthAtFailure = this.manifest.length;
      if (isDamage) this.#deps.onDamage(cause);
      this.#onRewriteFailed?.();
      this.#onRewriteFailed = undefined;
    }
  }

  #dropCheckpoint(): void {
    this.#checkpoint?.next?.discard();
    this.#checkpoint = undefined;
  }

  /** Abandons any checkpoint in progress. The catalog is read-only afterwards. */
  async stop(): Promise<void> {
    await this.#writing;
    this.#dropCheckpoint();
  }

  close(): void {
    this.manifest.close();
  }
}

const dropListOf = (rows: readonly number[]): Bytes => new Uint8Array(Uint32Array.from(rows).buffer);

/** The names of all entries that describe a value file. */
export function entryNamesOf({ number, index, dropLists }: Pick<ValueFile, 'number' | 'index' | 'dropLists'>): Bytes[] {
  const names = (kind: 'I' | 'D', length: number) => Array.from({ length }, (_, at) => fileEntryName(kind, number, at));
  return [fileEntryName('S', number), ...names('I', Math.ceil(index.count / blocksPerChunk)), ...names('D', dropLists)];
}

type IndexedUpdate = Omit<ValueFileUpdate, 'valueFile'> & { readonly valueFile: Pick<ValueFile, 'number' | 'index'> };

/** Returns the catalog entries that record `update`. `dropLists` is the file's current number of drop lists. */
export function entriesOfUpdate(update: IndexedUpdate, dropLists: number): [name: Bytes, value: Bytes][] {
  const { valueFile, fromBlock, blocks, dropped } = update;
  const { number, index } = valueFile;
  const entries: [Bytes, Bytes][] = [];
  const first = fromBlock < blocks ? fromBlock - (fromBlock % blocksPerChunk) : blocks;
  for (let from = first; from < blocks; from += blocksPerChunk)
    entries.push([
      fileEntryName('I', number, from / blocksPerChunk),
      index.pack(from, Math.min(blocks, from + blocksPerChunk)),
    ]);
  if (dropped.length > 0) entries.push([fileEntryName('D', number, dropLists), dropListOf(dropped)]);
  entries.push([
    fileEntryName('S', number),
    storedFileBytes({ ...update, dropLists: dropLists + Math.sign(dropped.length) }),
  ]);
  return entries;
}
