/** A collection that maintains indexes. Every write changes the entries in its own transaction, or throws. */
import { equalBytes } from '../../base/bytes.js';
import { checkerFor } from '../../base/call-options.js';
import type { CallOptions } from '../caller.js';
import { Collection, type UpdateOptions } from '../collection.js';
import { bytesOf, isOneKey, type Key, type KeyRange, type Keys } from '../kv/keys.js';
import { KeyRef, RangeRef } from '../kv/operation.js';
import type { Pair } from '../kv/pair.js';
import {
  type AttachOptions,
  attachRequest,
  type DeleteOptions,
  type DeleteResult,
  type PutOptions,
  type PutResult,
  type TtlOptions,
} from '../kv/requests.js';
import { type Companion, type Planner, plannedPut, type Remaining, remainingOf, rewrite } from '../kv/rewrite.js';
import type { Space } from '../kv/space.js';
import type { ClientParts } from '../parts.js';
import { addEntries, checkEntries } from './build.js';
import { ensureBuilt, unbuiltOf } from './ensure-built.js';
import { Entries, type FindOptions, operationsMax } from './entries.js';
import { type Index, IndexLayout, type IndexValue } from './layout.js';

/** Options for `collection`. */
export interface CollectionOptions<Value, Name extends string> {
  /** The indexes, by name. A record can have 60 values in all indexes together. */
  readonly indexes: Readonly<Record<Name, Index<Value>>>;
}

const checkFindOptions = checkerFor('find', ['limit', 'revision'], {
  'it returns whole records in key order': [
    ...(['keysOnly', 'sortBy', 'order'] as const),
    ...(['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'] as const),
  ],
});
const checkBuildOptions = checkerFor('buildIndexes', [], { 'it indexes all current records': ['revision', 'limit'] });

/**
 * A collection whose records can be found by value, as returned by `collection` with `indexes`. Each of its writes
 * changes the indexes in the same transaction, and index entries expire with their record.
 *
 * A write throws `UniqueIndexError` if another record has its value in a unique index. The references from `at` can be
 * read and compared, but their writes throw, because they would bypass the indexes.
 */
export class IndexedCollection<Written, Read, Name extends string = string> extends Collection<Written, Read> {
  readonly #entries: Entries<Read>;

  constructor(parts: ClientParts, space: Space<Written, Read>, indexes: Readonly<Record<Name, Index<Read>>>) {
    super(parts, space);
    this.#entries = new Entries(parts.caller, new IndexLayout(space, indexes));
  }

  /**
   * Returns the records that have `value` in an index, in key order and at a single revision. Each record is verified,
   * so it has that value even if another program has changed the collection.
   *
   *     const [ada] = await users.find('email', 'ada@example.com');
   */
  async find(index: Name, value: IndexValue, options: FindOptions & CallOptions = {}): Promise<Pair<Read>[]> {
    checkFindOptions(options);
    const { limit = 0, revision } = options;
    if (!(limit >= 0)) throw new TypeError(`limit must not be negative, but is ${limit}`);
    const term = this.#entries.layout.term(index, value);
    const remaining = remainingOf(options);
    if (!revision) await this.#ensureBuilt([index], remaining);
    else if ((await unbuiltOf(this.#entries, [index], remaining, revision)).length > 0)
      throw new RangeError(`index '${index}' was not built at revision ${revision}`);
    return this.#entries.find(term, options, remaining);
  }

  /**
   * Indexes all records and removes stale entries, while others may read and write. The first call that needs an index
   * builds it too, so use this method to do that ahead of time, or after writes that bypassed the indexes.
   *
   * If records share a unique value, or one cannot be indexed, the call indexes all others and then throws. A new index
   * that lacks a record is not used: `find`, and writes of a value that is unique in it, throw until that record is
   * fixed or deleted.
   */
  async buildIndexes(options: CallOptions = {}): Promise<void> {
    checkBuildOptions(options);
    const remaining = remainingOf(options);
    const [obstacle] = await addEntries(this.#entries, remaining);
    const problem = (await checkEntries(this.#entries, remaining)) ?? obstacle?.error;
    if (problem !== undefined) throw problem;
  }

  #ensureBuilt(names: readonly string[], remaining: Remaining, replacing?: Uint8Array): Promise<void> {
    return ensureBuilt({ parts: this.parts, entries: this.#entries }, names, remaining, replacing);
  }

  /** Reads the record first, because its entries must be deleted. @internal */
  override async putAt(key: Key, modRevision: number, value: Written, options: UpdateOptions & CallOptions) {
    // Reject an invalid value whatever the key's state. To `update`, undefined would mean "write nothing".
    this.space.codec.encode(value);
    return this.update(key, (old) => ((old?.modRevision ?? 0) === modRevision ? value : undefined), options);
  }

  /** @internal */
  override rewrite(key: Key, plan: Planner<Read>, options: CallOptions): Promise<PutResult<Read> | undefined> {
    const companion: Companion<Read> = async (old, put, remaining) => {
      const terms = this.#entries.termsAfter(old, put);
      // Without the build, a duplicate among the older records would go unnoticed.
      const names = new Set(terms.filter(({ unique }) => unique).map(({ index }) => index));
      await this.#ensureBuilt([...names], remaining, bytesOf(key));
      return this.#entries.changesFor(old, put, terms, remaining);
    };
    return rewrite({ parts: this.parts, space: this.space, key, companion }, plan, options);
  }

  /** @internal */
  override async put(
    key: Key,
    value: Written,
    options: PutOptions & TtlOptions & CallOptions = {},
  ): Promise<PutResult<Read>> {
    const put = plannedPut(this.space, key, value, options);
    return (await this.rewrite(key, () => put, options)) as PutResult<Read>;
  }

  /** @internal */
  override async attach(
    key: Key,
    lease: PutOptions['lease'],
    options: AttachOptions & CallOptions = {},
  ): Promise<PutResult<Read>> {
    const put = attachRequest(this.space.span(key), lease, options);
    return (await this.rewrite(key, () => put, options)) as PutResult<Read>;
  }

  /**
   * Deletes a key or a range atomically, with its index entries. A range must fit into one transaction, unless it is
   * the whole collection: with more than 127 records or entries, the call throws a `RangeError` and deletes nothing.
   */
  override async delete(keys: Keys, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult<Read>> {
    const entries = this.#entries;
    const range = new RangeRef(this.space, keys);
    const deletion = range.delete(options);
    const [span, all] = [this.space.span(keys), this.space.span({ prefix: '' })];
    const remaining = remainingOf(options);
    if (equalBytes(span.key, all.key) && equalBytes(span.rangeEnd, all.rangeEnd)) {
      const deletions = [...entries.layout.indexes.keys()].map((name) => entries.under(`${name}/`).delete());
      const { results } = await entries
        .txn()
        .then(deletion, ...deletions)
        .commit(remaining());
      return results[0] as DeleteResult<Read>;
    }
    for (;;) {
      const { pairs, more, revision } = await this.list(keys, { ...remaining(), limit: operationsMax - 1 });
      const deletions = pairs.flatMap((pair) => entries.deletions(pair));
      // A single record must be deletable, even if that leaves stale entries.
      if (more || (pairs.length > 1 && deletions.length >= operationsMax))
        throw new RangeError('the range and its index entries do not fit into one transaction: delete smaller ranges');
      const unchanged = range.modRevision.lessThan(revision + 1);
      const done = await entries
        .txn([unchanged])
        .then(deletion, ...deletions.slice(0, operationsMax - 1))
        .commit(remaining());
      if (done.succeeded) return done.results[0];
    }
  }

  /** @internal */
  override at(key: Key): KeyRef<Written, Read>;
  /** @internal */
  override at(range: KeyRange): RangeRef<Written, Read>;
  override at(keys: Keys): KeyRef<Written, Read> | RangeRef<Written, Read> {
    return isOneKey(keys)
      ? Object.assign(new KeyRef(this.space, keys), { put: rejectWrite, attach: rejectWrite, delete: rejectWrite })
      : Object.assign(new RangeRef(this.space, keys), { delete: rejectWrite });
  }
}

function rejectWrite(): never {
  throw new TypeError(
    "a transaction cannot write to an indexed collection: use the collection's put, update or delete",
  );
}
