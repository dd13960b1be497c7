/**
 * Imports a database in bbolt's format, written by this program or by etcd, into an empty value store. This runs in
 * slices. After a crash, the import starts again from the beginning, into an empty store.
 *
 * Records have etcd's format here too, so they are copied unchanged. Only etcd's own buckets and the v2 store are
 * imported. Revisions must increase, as their keys do in the file. An invalid revision or a damaged file throws a
 * `BoltError`.
 */
import { type Bytes, text } from '../../base/bytes.js';
import type { BoltCursor, BoltFile } from '../../formats/bolt/bolt-file.js';
import type { BoltPage } from '../../formats/bolt/bolt-page.js';
import { BoltError } from '../../formats/bolt/format.js';
import { buckets, etcdBuckets } from '../../mvcc/buckets.js';
import { RevisionKeyParser } from '../../mvcc/revision-bytes.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { storeKey } from './long-names.js';

/** The overhead of an entry. Records cost more, because each is kept as an object until it is committed. */
const entryOverheadBytes = 200;
const recordOverheadBytes = 600;
const recordBuckets: ReadonlySet<string> = new Set([...etcdBuckets.filter((name) => name !== buckets.key), buckets.v2]);

/** Receives the contents of a database. The bytes are valid only during a call, because pages share a buffer. */
export type DatabaseSink = Pick<ValueStore, 'append' | 'setRecord'>;

export class DatabaseImport {
  readonly #buckets: BoltCursor;
  readonly #values: DatabaseSink;
  #bucket = '';
  #cursor: BoltCursor | undefined;
  /** The number of revisions imported so far. */
  revisions = 0;
  readonly #revision = new RevisionKeyParser();

  constructor(file: BoltFile, values: DatabaseSink) {
    this.#buckets = file.buckets();
    this.#values = values;
  }

  /** Imports about `bytes` more. Returns true when the store has everything, which the caller must then commit. */
  step(bytes: number): boolean {
    for (let budget = bytes; budget > 0; budget -= entryOverheadBytes) {
      if (this.#cursor === undefined) {
        if (!this.#buckets.next()) return true;
        this.#bucket = text(this.#buckets.key());
        if (this.#buckets.isBucket) this.#cursor = this.#buckets.open();
        continue;
      }
      if (!this.#cursor.next()) {
        this.#cursor = undefined;
        continue;
      }
      const { page } = this.#cursor;
      budget -= page.valueEnd - page.keyStart;
      if (this.#bucket === buckets.key) this.#importRevision(page, this.#cursor.value());
      else if (recordBuckets.has(this.#bucket)) {
        budget -= recordOverheadBytes;
        const value = this.#cursor.value();
        this.#values.setRecord(this.#bucket, storeKey(this.#bucket, this.#cursor.key(), value), value);
      }
    }
    return false;
  }

  #importRevision({ bytes, keyStart, keyEnd, id }: BoltPage, value: Bytes): void {
    const revision = this.#revision;
    const problem = revision.read(bytes, keyStart, keyEnd);
    if (problem !== undefined) throw new BoltError(id, problem);
    this.revisions++;
    this.#values.append(revision.main, revision.sub, revision.tombstone, value);
  }
}
