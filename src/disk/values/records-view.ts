/**
 * The records of a bucket in key order. Merges those in the database with changes that are not in it yet. There may be
 * millions of records, so they are merged on the fly and not collected.
 */
import type { Transaction } from 'lmdb';
import { type Bytes, compareBytes } from '../../base/bytes.js';
import type { RecordVisitor } from '../../mvcc/value-store.js';
import type { CatalogReader } from './catalog-reader.js';
import { withoutSum } from './catalog-sums.js';
import { type NamedRecord, nameOf, readRecord, storedKey } from './named-record.js';

/** Records of one bucket that are not in the database yet. */
interface Changed {
  readonly inOrder: readonly NamedRecord[];
  /** All changed records by name, of every bucket. */
  readonly names: ReadonlyMap<string, NamedRecord>;
}

interface Place {
  readonly bucket: string;
  readonly from: Bytes;
}

export function inOrder(names: ReadonlyMap<string, NamedRecord>, bucket: string, from: Bytes): Changed {
  const own: NamedRecord[] = [];
  for (const record of names.values())
    if (record.bucket === bucket && compareBytes(record.key, from) >= 0) own.push(record);
  return { inOrder: own.sort((a, b) => compareBytes(a.key, b.key)), names };
}

export function visitRecords(
  reader: CatalogReader,
  { inOrder: changed, names }: Changed,
  { bucket, from }: Place,
  visit: RecordVisitor,
): void {
  let at = 0;
  let isEnded = false;
  const goesOn = (key: Bytes, value: Bytes | undefined) => {
    isEnded = value !== undefined && visit(key, value) === false;
    return !isEnded;
  };
  reader.scan('records', storedKey(bucket, from), Buffer.from(`${bucket}\x01`), (_, stored) => {
    const { key, value } = readRecord(bucket, withoutSum(stored));
    for (let next = changed[at]; next !== undefined && compareBytes(next.key, key) <= 0; next = changed[++at])
      if (!goesOn(next.key, next.value)) return false;
    return (names.size > 0 && names.has(nameOf(bucket, key))) || goesOn(key, value);
  });
  if (isEnded) return;
  for (const { key, value } of changed.slice(at)) if (!goesOn(key, value)) return;
}

/** The records of one moment: those of a commit, overlaid with those that were not committed at that time. */
export class RecordsView {
  readonly #reader: CatalogReader;
  readonly #transaction: Transaction;
  readonly #changed: ReadonlyMap<string, NamedRecord>;

  /** The read transaction keeps LMDB from reusing the pages of `reader`. */
  constructor(reader: CatalogReader, transaction: Transaction, changed: ReadonlyMap<string, NamedRecord>) {
    this.#reader = reader;
    this.#transaction = transaction;
    this.#changed = new Map(changed);
  }

  scan(bucket: string, from: Bytes, visit: RecordVisitor): void {
    visitRecords(this.#reader, inOrder(this.#changed, bucket, from), { bucket, from }, visit);
  }

  close(): void {
    this.#transaction.done();
  }
}
