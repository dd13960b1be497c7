/**
 * The records of a bucket in key order. Merges those in the database with changes that are not in it yet. There may be
 * millions of records, so they are merged on the fly and not collected.
 */
import type { Database, Transaction } from 'lmdb';
import { type Bytes, compareBytes } from '../../base/bytes.js';
import type { RecordVisitor } from '../../mvcc/value-store.js';
import { checkedValue } from './catalog-sums.js';
import { type NamedRecord, nameOf, readRecord, storedKey } from './named-record.js';

/** The tree of records, and the file that it is in. */
export interface RecordTree {
  readonly database: Database<Buffer, Buffer>;
  readonly path: string;
}

/** Records of one bucket that are not in the database yet. */
interface Changed {
  readonly inOrder: readonly NamedRecord[];
  /** All changed records by name, of every bucket. */
  readonly names: ReadonlyMap<string, NamedRecord>;
}

interface Place {
  readonly bucket: string;
  readonly from: Bytes;
  /** The transaction to read in. Without one, the current state is read. */
  readonly transaction?: Transaction;
}

export function inOrder(names: ReadonlyMap<string, NamedRecord>, bucket: string, from: Bytes): Changed {
  const own: NamedRecord[] = [];
  for (const record of names.values())
    if (record.bucket === bucket && compareBytes(record.key, from) >= 0) own.push(record);
  return { inOrder: own.sort((a, b) => compareBytes(a.key, b.key)), names };
}

export function visitRecords(
  { database, path }: RecordTree,
  { inOrder: changed, names }: Changed,
  { bucket, from, transaction }: Place,
  visit: RecordVisitor,
): void {
  let at = 0;
  const range = { start: storedKey(bucket, from), end: Buffer.from(`${bucket}\x01`) };
  for (const entry of database.getRange(transaction === undefined ? range : { ...range, transaction })) {
    const { key, value } = readRecord(bucket, checkedValue(path, entry.key, entry.value));
    for (let next = changed[at]; next !== undefined && compareBytes(next.key, key) <= 0; next = changed[++at])
      if (next.value !== undefined && visit(next.key, next.value) === false) return;
    if (value === undefined || (names.size > 0 && names.has(nameOf(bucket, key)))) continue;
    if (visit(key, value) === false) return;
  }
  for (const { key, value } of changed.slice(at)) if (value !== undefined && visit(key, value) === false) return;
}

/** The records of one moment: those of a read transaction, overlaid with those that were not committed at that time. */
export class RecordsView {
  readonly #tree: RecordTree;
  readonly #transaction: Transaction;
  readonly #changed: ReadonlyMap<string, NamedRecord>;

  constructor(tree: RecordTree, changed: ReadonlyMap<string, NamedRecord>) {
    this.#tree = tree;
    this.#transaction = tree.database.useReadTransaction();
    this.#changed = new Map(changed);
  }

  scan(bucket: string, from: Bytes, visit: RecordVisitor): void {
    const place = { bucket, from, transaction: this.#transaction };
    visitRecords(this.#tree, inOrder(this.#changed, bucket, from), place, visit);
  }

  close(): void {
    this.#transaction.done();
  }
}
