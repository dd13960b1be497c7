/** A collection that maintains indexes. Every write changes the entries in its own transaction, or throws. */

import { checkerFor, filters } from '../../base/call-options.js';
import type { CallOptions } from '../caller.js';
import { Collection } from '../collection.js';
import { Deadline } from '../deadline.js';
import { EtcdError } from '../errors.js';
import type { PendingPut } from '../kv/expiring-put.js';
import { bytesOf, isOneKey, type Key, type KeyRange, type Keys } from '../kv/keys.js';
import type { KeyRef, Operation, RangeRef } from '../kv/operation.js';
import type { Pair } from '../kv/pair.js';
import type { AttachOptions, DeleteOptions, DeleteResult, PutOptions, PutResult, TtlOptions } from '../kv/requests.js';
import type { Space } from '../kv/space.js';
import { checkAtOptions } from '../mistyped-options.js';
import type { ClientParts } from '../parts.js';
import { addEntries, checkEntries } from './build.js';
import { ensureBuilt, unbuiltOf } from './ensure-built.js';
import { Entries, type FindOptions } from './entries.js';
import { IndexedKeyRef, IndexedRangeRef } from './indexed-refs.js';
import { type Index, IndexLayout, type IndexValue } from './layout.js';
import { BuildError } from './obstacle.js';

/** Options for `collection`. */
export interface CollectionOptions<Value, Name extends string> {
  /** The indexes, by name. A record can have 60 values in all indexes together. */
  readonly indexes: Readonly<Record<Name, Index<Value>>>;
}

const checkFindOptions = checkerFor('find', ['limit', 'after', 'revision'], {
  'it returns whole records in key order': ['keysOnly', 'sortBy', 'order', ...filters],
});
const checkCountOptions = checkerFor('countBy', ['revision'], {
  'it counts all records with the value': ['after', ...filters],
});
const checkBuildOptions = checkerFor('buildIndexes', [], { 'it indexes all current records': ['revision', 'limit'] });

/**
 * A collection whose records can be found by value, as returned by `collection` with `indexes`. Each of its writes
 * changes the indexes in the same transaction, and index entries expire with their record.
 *
 * A write throws `UniqueIndexError` if another record has its value in a unique index. The references from `at` maintain
 * the indexes too, in a transaction, an `stm` or the `done` of a queue's item.
 */
export class IndexedCollection<Written, Read, Name extends string = string> extends Collection<Written, Read> {
  readonly #entries: Entries<Read>;

  constructor(parts: ClientParts, space: Space<Written, Read>, indexes: Readonly<Record<Name, Index<Read>>>) {
    super(parts, space);
    this.#entries = new Entries(parts, new IndexLayout(space, indexes));
  }

  /**
   * Returns the records that have `value` in an index, in key order and at a single revision. Each record is verified,
   * so it has that value even if another program has changed the collection. If the index is not built, and this
   * client cannot build it, the call reads all records instead.
   *
   *     const [ada] = await users.find('email', 'ada@example.com');
   *     const nextPage = await users.find('team', 'math', { limit: 100, after: page.at(-1)?.key });
   */
  async find(index: Name, value: IndexValue, options: FindOptions & CallOptions = {}): Promise<Pair<Read>[]> {
    checkFindOptions(options);
    const { limit = 0 } = options;
    if (!(limit >= 0 && Math.floor(limit) === limit)) throw new TypeError(`limit must be a whole number, not ${limit}`);
    const term = this.#entries.layout.term(index, value);
    const deadline = new Deadline(options);
    const scans = await this.#mustScan(index, options, deadline);
    return this.#entries.find(term, { ...options, scans }, deadline.remaining);
  }

  /** Returns the number of records that `find` would return. It verifies each of them too, but keeps none in memory. */
  async countBy(
    index: Name,
    value: IndexValue,
    options: Pick<FindOptions, 'revision'> & CallOptions = {},
  ): Promise<number> {
    checkCountOptions(options);
    const term = this.#entries.layout.term(index, value);
    const deadline = new Deadline(options);
    const scans = await this.#mustScan(index, options, deadline);
    return this.#entries.count(term, { ...options, scans }, deadline.remaining);
  }

  /** Builds the index if necessary. Resolves to true if it cannot be used. */
  async #mustScan(index: Name, { revision }: FindOptions, deadline: Deadline): Promise<boolean> {
    if (revision) return (await unbuiltOf(this.#entries, [index], deadline.remaining, revision)).length > 0;
    try {
      await ensureBuilt(this.#entries, [index], deadline);
      return false;
    } catch (cause) {
      if (cause instanceof BuildError || (cause instanceof EtcdError && cause.is('noSpace', 'quotaExceeded')))
        return true;
      throw cause;
    }
  }

  /**
   * Indexes all records and removes stale entries, while others may read and write. The first call that needs an index
   * builds it too, so use this method to do that ahead of time, or after writes that bypassed the indexes.
   *
   * If records share a unique value, or one cannot be indexed, the call indexes all others and then throws. A new index
   * that lacks a record is not used: until that record is fixed or deleted, `find` throws if the schema or
   * `by` rejects it, and so do writes of a value that is unique in the index.
   */
  async buildIndexes(options: CallOptions = {}): Promise<void> {
    checkBuildOptions(options);
    const { remaining } = new Deadline(options);
    const [obstacle] = await addEntries(this.#entries, remaining);
    const problem = (await checkEntries(this.#entries, remaining)) ?? obstacle?.error;
    if (problem !== undefined) throw problem;
  }

  async #write<Result>(operation: Operation<Result>, options: CallOptions): Promise<Result> {
    const { results } = await this.#entries.txn().then(operation).commit(new Deadline(options).shared);
    return results[0] as Result;
  }

  /** Takes the condition from the read that the indexes need anyway. @internal */
  override putAt(key: Key, modRevision: number, put: PendingPut, options: CallOptions) {
    return this.rewrite(key, (old) => ((old?.modRevision ?? 0) === modRevision ? put : undefined), options);
  }

  /** @internal */
  override async put(
    key: Key,
    value: Written,
    options: PutOptions & TtlOptions & CallOptions = {},
  ): Promise<PutResult<Read>> {
    return this.#write(this.at(bytesOf(key)).put(value, options), options);
  }

  /** @internal */
  override async attach(
    key: Key,
    lease: PutOptions['lease'],
    options: AttachOptions & CallOptions = {},
  ): Promise<PutResult<Read>> {
    return this.#write(this.at(bytesOf(key)).attach(lease, options), options);
  }

  /**
   * Deletes a key or a range atomically, with its index entries. A range must fit into one transaction, unless it is
   * the whole collection: with more than 127 records or entries, the call throws a `RangeError` and deletes nothing.
   */
  override async delete(keys: Keys, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult<Read>> {
    return this.#write(this.#refTo(keys).delete(options), options);
  }

  /** @internal */
  override at(key: Key): KeyRef<Written, Read>;
  /** @internal */
  override at(range: KeyRange): RangeRef<Written, Read>;
  override at(keys: Keys, unexpected?: unknown): KeyRef<Written, Read> | RangeRef<Written, Read> {
    checkAtOptions(unexpected);
    return this.#refTo(keys);
  }

  #refTo(keys: Keys) {
    const { layout } = this.#entries;
    return isOneKey(keys) ? new IndexedKeyRef(this.space, keys, layout) : new IndexedRangeRef(this.space, keys, layout);
  }
}
