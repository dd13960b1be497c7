/**
 * The catalog of the value files, in LMDB. It holds the named records and lists the value files. Its transactions are
 * the commits of the whole store: bytes of a value file beyond the length recorded here were never committed.
 *
 *     records    bucket, 0, key             -> key length 4 | key | value
 *     segments   'S' number 8               -> length 8 | dropped bytes 8 | rows 4 | drop lists 4
 *                'I' number 8, chunk 4      -> packed index of 256 blocks
 *                'D' number 8, sequence 4   -> dropped rows, 4 each
 *
 * All values also end with a checksum, and a summary covers them all: see `catalog-sums.ts`. Records that are set but not yet
 * committed are served from memory.
 *
 * LMDB may end the process if its file is damaged, so a file from an earlier run must pass `checkCatalog` first.
 * After that, all reads go through `CatalogReader`.
 *
 * Rule: a transaction does all its reads before LMDB gets its first write. So damage that a read finds leaves no part of
 * a transaction behind, and the catalog can still be closed.
 */
import { type Database, open, type RootDatabase } from 'lmdb';
import { type Bytes, equalBytes } from '../../base/bytes.js';
import { Slab } from '../../base/slab.js';
import type { RecordVisitor } from '../../mvcc/value-store.js';
import { makePrivate } from '../platform.js';
import type { Room } from '../space/room.js';
import { eachRow, readStoredFile, type StoredFile } from './catalog-entries.js';
import { ensureSummary } from './catalog-migration.js';
import { CatalogFile, CatalogReader, type TreeName } from './catalog-reader.js';
import { CatalogRoom, type Writes } from './catalog-room.js';
import {
  addSum,
  bufferOf,
  type CatalogSummary,
  storedSumOf,
  sumBytes,
  summaryKey,
  withoutSum,
  withRoom,
} from './catalog-sums.js';
import type { ValueFileMark } from './changes.js';
import { type NamedRecord, nameOf, readRecord, recordBytes, storedKey } from './named-record.js';
import { inOrder, RecordsView, visitRecords } from './records-view.js';
import type { ValueFile } from './value-file.js';

export { catalogIn } from './catalog-entries.js';

export const blocksPerChunk = 256;

export type SealedRecords = ReadonlyMap<string, NamedRecord>;

/** Without a value, the entry is removed. */
type Change = readonly [tree: TreeName, name: Buffer, value: Buffer | undefined];

export class Catalog {
  /** LMDB has failed to write or sync a transaction. It does not close after that. */
  hasFailed = false;
  /** What the next `sync` writes. */
  readonly #changes: Change[] = [];
  readonly #root: RootDatabase<Buffer, Buffer>;
  readonly #trees: Readonly<Record<TreeName, Database<Buffer, Buffer>>>;
  readonly #file: CatalogFile;
  readonly #summary: CatalogSummary;
  /** The checksums of the entries that the open transaction has written, which reads do not see yet. */
  readonly #writtenSums = new Map<string, number | undefined>();
  /** Records set since the last `seal`, followed by those of unfinished commits, oldest first. */
  #open = new Map<string, NamedRecord>();
  #lastWritten: Promise<boolean> | undefined;
  readonly #sealed: SealedRecords[] = [];
  /** As of the last sync. */
  #reader: CatalogReader;
  #isSyncing = false;
  readonly #room: CatalogRoom | undefined;

  constructor(path: string, room?: Room) {
    this.#room = room && new CatalogRoom(path, room);
    const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
    this.#root = open<Buffer, Buffer>({ path, noSubdir: true, maxDbs: 2, ...encoding });
    // LMDB lets everybody read its file, and the records include the hashes of passwords.
    makePrivate(path);
    this.#trees = {
      records: this.#root.openDB('records', encoding),
      segments: this.#root.openDB('segments', encoding),
    };
    let file: CatalogFile | undefined;
    try {
      this.#summary = ensureSummary(path, this.#trees.records, this.#trees.segments);
      this.#file = file = new CatalogFile(path);
      this.#reader = new CatalogReader(file);
    } catch (cause) {
      file?.close();
      void this.#root.close();
      throw cause;
    }
  }

  /**
   * Size of the pages in use. The size of the file would be misleading: LMDB writes each change to a new page and never
   * shrinks the file, so a few kilobytes occupy many pages. It reuses free pages before the file grows.
   */
  get sizeBytes(): number {
    return this.#reader.pages.usedBytes;
  }

  /** Gets the disk space for a transaction, before its first write. Waits if there is none. */
  async makeRoom(writes: Writes): Promise<void> {
    await this.#room?.provide(writes, this.#reader.pages);
  }

  /** Like `makeRoom`, for a transaction that can be left undone. Throws if there is no space. */
  makeRoomNow(writes: Writes): void {
    this.#room?.provideNow(writes, this.#reader.pages);
  }

  get(bucket: string, key: Bytes): Bytes | undefined {
    const name = nameOf(bucket, key);
    const inMemory = this.#open.get(name) ?? this.#sealed.findLast((records) => records.has(name))?.get(name);
    if (inMemory !== undefined) return inMemory.value;
    const stored = this.#reader.get('records', storedKey(bucket, key));
    if (stored === undefined) return undefined;
    const record = readRecord(bucket, withoutSum(stored));
    return equalBytes(record.key, key) ? record.value : undefined;
  }

  set(bucket: string, key: Bytes, value: Bytes | undefined): void {
    this.#open.set(nameOf(bucket, key), { bucket, key: key.slice(), value: value?.slice() });
  }

  /**
   * Visits records in key order, starting at `from`, until the visitor returns false. Changes made by the visitor
   * itself may or may not be visited.
   */
  scan(bucket: string, from: Bytes, visit: RecordVisitor): void {
    const changed = inOrder(this.#unwritten(), bucket, from);
    visitRecords(this.#reader, changed, { bucket, from }, visit);
  }

  /** All records as they are now. LMDB keeps the pages of this moment until the view is closed. */
  view(): RecordsView {
    if (!this.#isSyncing) this.#reader.checkHead();
    return new RecordsView(this.#reader, this.#root.useReadTransaction(), this.#unwritten());
  }

  /** Records that are not in the database yet. */
  #unwritten(): ReadonlyMap<string, NamedRecord> {
    if (this.#sealed.length === 0) return this.#open;
    return new Map([...this.#sealed, this.#open].flatMap((records) => [...records]));
  }

  /** Separates the records of one commit from later ones. They stay readable here until `forget`. */
  seal(): SealedRecords {
    const sealed = this.#open;
    this.#sealed.push(sealed);
    this.#open = new Map();
    return sealed;
  }

  /** Called when the database contains the oldest `count` sealed maps. */
  forget(count: number): void {
    this.#sealed.splice(0, count);
  }

  writeRecords(records: SealedRecords): void {
    const slab = new Slab();
    for (const [id, { bucket, key, value }] of records) {
      this.#write('records', storedKey(bucket, key), value && recordBytes(key, value, slab), id);
    }
  }

  /** `value` ends with room for its checksum. Without one, the entry is removed. `id` tells entries of both trees apart. */
  #write(tree: TreeName, name: Buffer, value: Buffer | undefined, id = name.toString('hex')): void {
    const written = this.#writtenSums;
    const stored = this.#reader.getForWrite(tree, name, value === undefined);
    const before = written.has(id) ? written.get(id) : stored && storedSumOf(stored);
    if (before !== undefined) this.#summary.remove(before);
    const sum = value && addSum(name, value);
    if (sum !== undefined) this.#summary.add(sum);
    written.set(id, sum);
    this.#changes.push([tree, name, value]);
  }

  /** Writes everything that a commit has changed in a value file. */
  writeMark({ valueFile, fromBlock, blocks, length, rows, droppedBytes, dropped }: ValueFileMark): void {
    if (blocks > fromBlock) this.#writeIndex(valueFile, fromBlock, blocks);
    if (dropped.length > 0) this.#writeDropped(valueFile.number, valueFile.dropLists++, Uint32Array.from(dropped));
    this.#writeValueFile({ number: valueFile.number, length, droppedBytes, rows, dropLists: valueFile.dropLists });
  }

  #writeValueFile({ number, length, droppedBytes, rows, dropLists }: StoredFile): void {
    const value = Buffer.alloc(24 + sumBytes);
    value.writeDoubleLE(length, 0);
    value.writeDoubleLE(droppedBytes, 8);
    value.writeUInt32LE(rows, 16);
    value.writeUInt32LE(dropLists, 20);
    this.#write('segments', fileKey('S', number), value);
  }

  /** Writes the index of blocks [from, to), in whole chunks. */
  #writeIndex({ number, index }: ValueFile, from: number, to: number): void {
    for (let chunk = Math.floor(from / blocksPerChunk); chunk * blocksPerChunk < to; chunk++) {
      const packed = index.pack(chunk * blocksPerChunk, Math.min(to, (chunk + 1) * blocksPerChunk));
      this.#write('segments', fileKey('I', number, chunk), withRoom(packed));
    }
  }

  #writeDropped(number: number, sequence: number, rows: Uint32Array): void {
    this.#write('segments', fileKey('D', number, sequence), withRoom(new Uint8Array(rows.buffer)));
  }

  removeValueFile({ number, index, dropLists }: ValueFile): void {
    this.#write('segments', fileKey('S', number), undefined);
    for (let chunk = 0; chunk * blocksPerChunk < index.count; chunk++)
      this.#write('segments', fileKey('I', number, chunk), undefined);
    for (let sequence = 0; sequence < dropLists; sequence++)
      this.#write('segments', fileKey('D', number, sequence), undefined);
  }

  valueFiles(): StoredFile[] {
    const found: StoredFile[] = [];
    this.#reader.scan('segments', Buffer.from('S'), Buffer.from('T'), (key, value) => {
      found.push(readStoredFile(bufferOf(key), withoutSum(value)));
    });
    return found;
  }

  readIndex({ number, index }: ValueFile): void {
    this.#eachPart('I', number, (chunk) => index.unpack(new Uint8Array(chunk)));
  }

  eachDropped(number: number, visit: (row: number) => void): void {
    this.#eachPart('D', number, (list) => eachRow(list, visit));
  }

  #eachPart(kind: 'I' | 'D', number: number, visit: (part: Buffer) => void): void {
    this.#reader.scan('segments', fileKey(kind, number, 0), fileKey(kind, number, 0xffff_ffff), (_, value) => {
      visit(withoutSum(value));
    });
  }

  /** Resolves when everything written since the last call is on the disk. Nothing may be written until then. */
  async sync(): Promise<void> {
    this.#reader.getForWrite('segments', summaryKey, false);
    this.#reader.checkForWrite();
    this.#isSyncing = true;
    try {
      // LMDB puts all writes of one turn into one transaction.
      for (const [tree, name, value] of this.#changes.splice(0))
        this.#ignoreFailure(value === undefined ? this.#trees[tree].remove(name) : this.#trees[tree].put(name, value));
      await this.#trees.segments.put(summaryKey, this.#summary.encode());
      await this.#root.flushed;
    } catch (error) {
      this.hasFailed = true;
      throw await causeOf(error);
    }
    this.#isSyncing = false;
    this.#writtenSums.clear();
    this.#reader = new CatalogReader(this.#file);
  }

  /** `sync` reports a failure for all writes of its turn, so their own rejections can be ignored. */
  #ignoreFailure(written: Promise<boolean>): void {
    if (written === this.#lastWritten) return;
    this.#lastWritten = written;
    written.catch(() => {});
  }

  async close(): Promise<void> {
    this.#file.close();
    await this.#root.close();
  }
}

/** LMDB reports the cause only in a promise attached to the error. */
async function causeOf(error: unknown): Promise<unknown> {
  if (!(error instanceof Error) || !('commitError' in error)) return error;
  try {
    await error.commitError;
    return error;
  } catch (cause) {
    return cause;
  }
}

function fileKey(kind: 'S' | 'I' | 'D', number: number, part?: number): Buffer {
  const key = Buffer.alloc(part === undefined ? 9 : 13);
  key.write(kind);
  key.writeBigUInt64BE(BigInt(number), 1);
  if (part !== undefined) key.writeUInt32BE(part, 9);
  return key;
}
