/**
 * The catalog of a stopped member, in any format, read without LMDB: nothing is changed, and damage is reported instead
 * of ending the process.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { type Bytes, equalBytes, text, uint64Of } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { appliedKey, buckets } from '../../mvcc/buckets.js';
import { LmdbFile } from '../../wire/lmdb/lmdb-file.js';
import { DamagedFile } from '../damage.js';
import { DatabaseFile } from '../database-file.js';
import { bootId } from '../platform.js';
import { BlockIndex } from './block-index.js';
import { catalogIn, eachRow, readStoredFile, type StoredFile } from './catalog-entries.js';
import { bufferOf, CatalogSummary, checkedValue, kindOf, storedSumOf, summaryKey, summedKey } from './catalog-sums.js';
import { readRecord, storedKey } from './named-record.js';
import { valueFileName } from './value-file.js';

/** A value file as the catalog describes it. */
export interface ListedFile extends StoredFile {
  readonly index: BlockIndex;
  /** Numbers of the dropped rows, in any order. */
  readonly dropped: readonly number[];
  readonly dropListsFound: number;
}

/**
 * Proves that the catalog in a folder of values is complete, and that no value file is shorter than it says. Returns the
 * applied index, which is 0 if there is no catalog yet. Throws `DamagedFile`, or the error of the system.
 */
export function checkCatalog(folder: string): number {
  const path = catalogIn(folder);
  if (sizeOf(path) === 0) return 0;
  let catalog: StoppedCatalog | undefined;
  let applied = 0;
  try {
    catalog = new StoppedCatalog(path);
    const files = catalog.verify((bucket, key, value) => {
      if (bucket === buckets.meta && equalBytes(key, appliedKey)) applied = uint64Of(value);
    });
    for (const { number, length } of files) {
      const file = join(folder, valueFileName(number));
      if (sizeOf(file) < length) throw new DamagedFile(file, `bytes ${sizeOf(file)} to ${length} are missing`);
    }
    return applied;
  } catch (cause) {
    if (cause instanceof DamagedFile || (cause instanceof Error && 'syscall' in cause)) throw cause;
    throw new DamagedFile(path, `the catalog is damaged: ${faultText(cause)}`, { cause });
  } finally {
    catalog?.close();
  }
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

type CatalogSource = Pick<DatabaseFile, 'sizeBytes' | 'read' | 'close'>;
type RecordVisitor = (bucket: string, key: Bytes, value: Bytes) => void;

export class StoppedCatalog {
  readonly #path: string;
  readonly #source: CatalogSource;
  readonly #file: LmdbFile;
  #hasSums = false;
  /** Undefined before the first commit, and empty before format 3. */
  #storedSummary: Buffer | undefined;
  /** Covers the entries that were read. */
  #seen = new CatalogSummary();

  constructor(path: string, source: CatalogSource = new DatabaseFile(path)) {
    this.#path = path;
    this.#source = source;
    try {
      this.#file = new LmdbFile(this.#source, currentBoot());
      this.#file.scan('segments', (name, stored) => {
        if (summedKey.equals(name)) this.#hasSums = true;
        if (summaryKey.equals(name)) this.#storedSummary = bufferOf(stored);
      });
    } catch (cause) {
      this.#source.close();
      throw cause;
    }
  }

  get sizeBytes(): number {
    return this.#source.sizeBytes;
  }

  close(): void {
    this.#source.close();
  }

  /** Reads everything, and throws unless it is exactly what the last commit has left. */
  verify(visit: RecordVisitor): ListedFile[] {
    this.#seen = new CatalogSummary();
    this.eachRecord(visit);
    const files = this.valueFiles();
    const trees = this.#file.treeNames().join();
    // A crash during the first start may leave a catalog that lacks a tree.
    const allowed = this.#storedSummary === undefined ? ['', 'records', 'records,segments'] : ['records,segments'];
    if (!allowed.includes(trees)) this.#damaged('the catalog does not have its two trees');
    this.#checkSummary();
    this.#file.checkFreePages();
    return files;
  }

  #checkSummary(): void {
    const [stored, seen] = [this.#storedSummary, this.#seen];
    if (stored === undefined && seen.entries > 0) this.#damaged('the catalog has entries, but no commit');
    if (stored === undefined || stored.length === 0) return;
    const { entries } = CatalogSummary.decode(this.#path, stored);
    if (entries !== seen.entries) this.#damaged(`the catalog has ${seen.entries} of ${entries} entries`);
    if (!this.#hasSums || !stored.equals(seen.encode()))
      this.#damaged('the entries of the catalog are not those of its last commit');
  }

  #damaged(what: string): never {
    throw new DamagedFile(this.#path, what);
  }

  #valueOf(name: Buffer, stored: Buffer): Buffer {
    const value = this.#hasSums ? checkedValue(this.#path, name, stored) : stored;
    this.#seen.add(this.#hasSums ? storedSumOf(stored) : 0);
    return value;
  }

  eachRecord(visit: RecordVisitor): void {
    this.#file.scan('records', (name, stored) => {
      const bucket = text(name.subarray(0, name.indexOf(0)));
      const { key, value } = readRecord(bucket, this.#valueOf(bufferOf(name), bufferOf(stored)));
      // Without checksums, only the copy of the key in the value shows a damaged name.
      if (!this.#hasSums && !storedKey(bucket, key).equals(name))
        this.#damaged(`the entry ${kindOf(bufferOf(name))} of the catalog is damaged`);
      if (value !== undefined) visit(bucket, key, value);
    });
  }

  /** Ordered by number. */
  valueFiles(): ListedFile[] {
    const files: ListedFile[] = [];
    const parts = new Map<number, { index: BlockIndex; dropped: number[]; dropListsFound: number }>();
    this.#file.scan('segments', (name, stored) => {
      const key = bufferOf(name);
      if (key.equals(summedKey) || key.equals(summaryKey)) return;
      const kind = key.toString('latin1', 0, 1);
      if (!['S', 'I', 'D'].includes(kind)) this.#damaged(`the catalog has an unknown entry ${kindOf(key)}`);
      const value = this.#valueOf(key, bufferOf(stored));
      const number = Number(key.readBigUInt64BE(1));
      const file = parts.get(number) ?? { index: new BlockIndex(), dropped: [], dropListsFound: 0 };
      parts.set(number, file);
      // The entries are in order, so the others of this file came before.
      if (kind === 'S') files.push({ ...readStoredFile(key, value), ...file });
      else if (kind === 'I') file.index.unpack(new Uint8Array(value));
      else {
        file.dropListsFound++;
        eachRow(value, (row) => file.dropped.push(row));
      }
    });
    return files;
  }
}

/** The number by which LMDB recognizes a restart of the system: the beginning of the boot's id. 0 if there is none. */
function currentBoot(): bigint {
  const [digits = '0'] = /^[\da-f]+/i.exec(bootId()) ?? [];
  return BigInt(`0x${digits}`);
}
