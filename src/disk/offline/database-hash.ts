/** Computes `HashKV` of a file in etcd's format, or of a stopped member, without starting a member. */

import type { Bytes } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import { Budget, finish, type Work } from '../../base/tasks/work.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import type { DatabaseSource } from '../../formats/database-source.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { buckets } from '../../mvcc/buckets.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { Store } from '../../mvcc/store.js';
import { hashKv } from '../../mvcc/store-hashes.js';
import type { ValueStore, ValueVisitor } from '../../mvcc/value-store.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { checksum } from '../checksum.js';
import { DatabaseFile } from '../snapshot/database-file.js';

/** A `ValueStore` over a bbolt file. Each scan rereads the file, and only the `meta` records are kept in memory. */
class DatabaseValues extends MemoryValues {
  readonly checksum = checksum;
  readonly #file: BoltFile;

  constructor(source: DatabaseSource) {
    super();
    this.#file = new BoltFile(source);
    const setRecord = (bucket: string, key: Bytes, value: Bytes) => {
      if (bucket === buckets.meta) this.setRecord(bucket, key, value);
    };
    const importer = new DatabaseImport(this.#file, { append() {}, setRecord });
    while (!importer.step(Number.POSITIVE_INFINITY));
  }

  override scan(main: number, sub: number, endMain: number, visit: ValueVisitor): void {
    let wantsMore = true;
    const append = (rowMain: number, rowSub: number, tombstone: boolean, value: Bytes) => {
      if (!wantsMore || rowMain < main || (rowMain === main && rowSub < sub)) return;
      wantsMore = rowMain < endMain && visit(rowMain, rowSub, tombstone, value, 0);
    };
    const importer = new DatabaseImport(this.#file, { append, setRecord() {} });
    while (wantsMore && !importer.step(1 << 20));
  }
}

/** A stub, because leases do not affect the hash. */
const leases = { has: () => true, attach() {}, detach() {} };

/** Hashes the file up to `revision`. Returns an error name if that is unavailable, and throws on damage. */
export function databaseHash(path: string, revision: number): KvHash | ErrorName {
  const source = new DatabaseFile(path);
  try {
    // The budget is unlimited, because each slice would read the file from its start.
    return finish(hashValues(new DatabaseValues(source), revision, new Budget()));
  } finally {
    source.close();
  }
}

export function* hashValues(values: ValueStore, revision: number, budget: Budget): Work<KvHash | ErrorName> {
  const store = new Store({ index: new PagedKeyIndex(), values, leases, log: silentLogger });
  yield* loadStore(store, budget);
  return (yield* hashKv(store, revision, budget)) ?? 'compacted';
}

/** The error text without its `etcdserver:` prefix, such as `mvcc: required revision has been compacted`. */
export const hashErrorText = (error: ErrorName): string => errors[error].text.replace(/^etcdserver: /, '');
