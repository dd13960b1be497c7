/**
 * A value store in memory, for tests and for simulated disks. Its owner decides when commits finish, see
 * `finishCommits`.
 *
 * Revisions arrive in ascending order, so they are kept in an array and found by binary search. A dropped revision
 * leaves a hole. When more than half of the array is holes, they are removed.
 */
import { type Bytes, compareBytes, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { Slab } from '../base/collections/slab.js';
import type { RecordVisitor, ValueStore, ValuesView, ValueVisitor } from './value-store.js';

type Revision = { readonly main: number; readonly sub: number; readonly tombstone: boolean; value: Bytes | undefined };
type NamedRecord = { readonly key: Bytes; readonly value: Bytes };

export class MemoryValues implements ValueStore {
  #rows: Revision[] = [];
  #holes = 0;
  #valueBytes = 0;
  readonly #records = new Map<string, NamedRecord[]>();
  #uncommitted: (() => void)[] = [];
  readonly #slab = new Slab();

  append(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    const last = this.#rows.at(-1);
    check(
      last === undefined || last.main < main || (last.main === main && last.sub < sub),
      'revisions arrive in ascending order',
    );
    this.#rows.push({ main, sub, tombstone, value: this.#slab.copy(value, 0, value.length) });
    this.#valueBytes += value.length;
  }

  get(main: number, sub: number): Bytes | undefined {
    const row = this.#rows[this.#indexOf(main, sub)];
    return row?.main === main && row.sub === sub ? row.value : undefined;
  }

  scan(main: number, sub: number, endMain: number, visit: ValueVisitor): void {
    for (let at = this.#indexOf(main, sub); at < this.#rows.length; at++) {
      const row = this.#rows[at] as Revision;
      if (row.main >= endMain) return;
      if (row.value !== undefined && !visit(row.main, row.sub, row.tombstone, row.value, 0)) return;
    }
  }

  drop(main: number, sub: number, tombstone: boolean): void {
    const row = this.#rows[this.#indexOf(main, sub)];
    if (row?.main !== main || row.sub !== sub || row.value === undefined) return;
    check(row.tombstone === tombstone, 'a put is dropped as a put, and a tombstone as a tombstone');
    this.#valueBytes -= row.value.length;
    row.value = undefined;
    this.#holes++;
    if (this.#holes * 2 <= this.#rows.length) return;
    this.#rows = this.#rows.filter((each) => each.value !== undefined);
    this.#holes = 0;
  }

  getRecord(bucket: string, key: Bytes): Bytes | undefined {
    const records = this.#records.get(bucket) ?? [];
    const record = records[recordIndex(records, key)];
    return record !== undefined && compareBytes(record.key, key) === 0 ? record.value : undefined;
  }

  setRecord(bucket: string, key: Bytes, value: Bytes): void {
    const records = this.#records.get(bucket) ?? [];
    this.#records.set(bucket, records);
    const index = recordIndex(records, key);
    const existing = records[index];
    const same = existing !== undefined && compareBytes(existing.key, key) === 0;
    records.splice(index, same ? 1 : 0, { key: key.slice(), value: value.slice() });
  }

  deleteRecord(bucket: string, key: Bytes): void {
    const records = this.#records.get(bucket) ?? [];
    const index = recordIndex(records, key);
    const existing = records[index];
    if (existing !== undefined && compareBytes(existing.key, key) === 0) records.splice(index, 1);
  }

  scanRecords(bucket: string, visit: RecordVisitor, from = noBytes): void {
    const records = this.#records.get(bucket) ?? [];
    for (const { key, value } of records.slice(recordIndex(records, from))) if (visit(key, value) === false) return;
  }

  /** Returns a full copy, which is good enough for tests, and for data that fits into memory twice. */
  view(_onEvicted?: () => void): ValuesView {
    const copy = new MemoryValues();
    copy.#copyFrom(this);
    return {
      scan: (main, sub, endMain, visit) => copy.scan(main, sub, endMain, visit),
      scanRecords: (bucket, visit, from) => copy.scanRecords(bucket, visit, from),
      closeRecords() {},
      close() {},
    };
  }

  /** Only checks the size. Views are copies here, so closing them would free nothing. */
  shrinkBelow(bytes: number): boolean {
    return this.sizeBytes() < bytes;
  }

  /** Replaces the content with a copy of `other`. */
  replace(other: MemoryValues): void {
    this.#copyFrom(other);
  }

  #copyFrom(other: MemoryValues): void {
    this.#rows = other.#rows.filter(({ value }) => value !== undefined).map((row) => ({ ...row }));
    this.#holes = 0;
    this.#valueBytes = other.#valueBytes;
    this.#records.clear();
    for (const [bucket, records] of other.#records) this.#records.set(bucket, [...records]);
  }

  commit(done: () => void): void {
    this.#uncommitted.push(done);
  }

  /** Finishes all commits that were started so far. */
  finishCommits(): void {
    const callbacks = this.#uncommitted;
    this.#uncommitted = [];
    for (const done of callbacks) done();
  }

  sizeBytes(): number {
    return this.#valueBytes;
  }

  sizeInUseBytes(): number {
    return this.#valueBytes;
  }

  /** Position of (main, sub), or of the next revision after it. */
  #indexOf(main: number, sub: number): number {
    let low = 0;
    let high = this.#rows.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const row = this.#rows[middle] as Revision;
      if (row.main < main || (row.main === main && row.sub < sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function recordIndex(records: readonly NamedRecord[], key: Bytes): number {
  let low = 0;
  let high = records.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes((records[middle] as NamedRecord).key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
