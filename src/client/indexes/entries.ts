/**
 * Reads and changes the entries of a collection's indexes.
 *
 * Invariant: a record that was last written through the indexed collection has all its entries, with its lease. Other
 * programs can leave entries stale, so a look-up needs the record to confirm an entry. Only an entry that its record
 * refutes is removed, or gives up its unique value.
 */
import { type Bytes, concatBytes } from '../../base/bytes.js';
import type { Caller } from '../caller.js';
import type { Remaining } from '../deadline.js';
import { EtcdError, exceedsTxnLimits } from '../errors.js';
import type { Comparison } from '../kv/comparison.js';
import { bytesOf, type Key, type Keys } from '../kv/keys.js';
import type { LeaseOptions } from '../kv/lease-options.js';
import { KeyRef, type Operation, RangeRef } from '../kv/operation.js';
import { pagesOf } from '../kv/pages.js';
import type { Pair } from '../kv/pair.js';
import { type ReadOptions, rangeRequest } from '../kv/requests.js';
import { Txn } from '../kv/txn.js';
import { paced } from '../paced-caller.js';
import type { ClientParts } from '../parts.js';
import type { IndexLayout, Term } from './layout.js';
import { obstacleOf } from './obstacle.js';
import { UniqueIndexError } from './unique-index-error.js';

/** etcd's default for `--max-txn-ops`. */
export const operationsMax = 128;

export const withDeadline = (caller: Caller, remaining: Remaining): Pick<Caller, 'call'> => ({
  call: (method, request) => caller.call(method, request, remaining()),
});

/** Options for `find`. */
export interface FindOptions {
  /** Reads at this revision. Default: the latest. */
  readonly revision?: number | undefined;
  /** The maximum number of records to return. Default: all. */
  readonly limit?: number | undefined;
  /** Returns only records whose keys come after this one. To get the next page, pass the last key of the one before. */
  readonly after?: Key | undefined;
}

interface Search extends FindOptions {
  /** Reads all records instead of the index, which is not complete. */
  readonly scans?: boolean;
}

export class Entries<Read> {
  constructor(
    readonly parts: ClientParts,
    readonly layout: IndexLayout<Read>,
  ) {}

  /** Returns a view whose calls wait out rate limits. */
  paced(): Entries<Read> {
    const { caller } = this.parts;
    return new Entries({ ...this.parts, caller: { ...paced(caller), open: caller.open.bind(caller) } }, this.layout);
  }

  txn(conditions: readonly Comparison[] = []): Txn {
    return new Txn<[], []>(this.parts, conditions, [], []);
  }

  /** A reference to a key among those of the indexes. */
  at(key: string | Uint8Array): KeyRef<string, Uint8Array> {
    return new KeyRef(this.layout.space, key);
  }

  under(prefix: string): RangeRef<string, Uint8Array> {
    return new RangeRef(this.layout.space, { prefix });
  }

  puts(terms: readonly Term[], key: Uint8Array, expiry: LeaseOptions): Operation<unknown>[] {
    return terms.map((term) => this.at(this.layout.entryKey(term, key)).put('', expiry));
  }

  /** Deletes the entries of `old`, except those of `kept`, because etcd rejects a deletion and a put of one key. */
  deletions(old: Pair<Read> | undefined, kept: readonly Term[] = []): Operation<unknown>[] {
    const { layout } = this;
    if (old === undefined) return [];
    // Decode the value again, because the callback of `update` may have modified it.
    const stored = old.detached();
    return [...layout.indexes.keys()]
      .flatMap((index) => layout.storedTermsOf(stored, index).terms ?? [])
      .filter((term) => !kept.some(({ prefix }) => prefix === term.prefix))
      .map((term) => this.at(layout.entryKey(term, old.keyBytes)).delete());
  }

  /**
   * Throws if a record has this term, and is not `exempt`. Otherwise returns a condition that holds until another record
   * gets it. That works even if its entry exists already, because each write puts all entries of its record.
   */
  async requireFree(term: Term, exempt: (key: Uint8Array) => boolean, remaining: Remaining): Promise<Comparison> {
    let revision = 0;
    for await (const page of this.pages({ prefix: term.prefix }, {}, remaining)) {
      revision = page.revision;
      const others = page.entries.filter((entry) => !exempt(this.layout.recordKeyOf(entry)));
      const holder = (await this.recordsOf(others, {}, remaining)).find((record) => record !== undefined);
      if (holder !== undefined) throw new UniqueIndexError(term.index, term.value, holder.key);
    }
    return this.under(term.prefix).modRevision.lessThan(revision + 1);
  }

  /** Returns the records that have a term, all at one revision. */
  find(term: Term, options: Search, remaining: Remaining): Promise<Pair<Read>[]> {
    return this.#collect(term, options, remaining, (record) => record);
  }

  async count(term: Term, { revision, scans = false }: Search, remaining: Remaining): Promise<number> {
    return (await this.#collect(term, { revision, scans }, remaining, () => true)).length;
  }

  /** Starts over if the revision that it has chosen is compacted. */
  async #collect<Kept>(
    term: Term,
    options: Search,
    remaining: Remaining,
    keep: (record: Pair<Read>) => Kept,
  ): Promise<Kept[]> {
    const { revision, after } = options;
    const limit = options.limit || Number.POSITIVE_INFINITY;
    const first = after === undefined ? new Uint8Array() : concatBytes([bytesOf(after, 'after'), new Uint8Array(1)]);
    // A term's prefix ends with a slash, and `0` is the next character.
    const range = { from: this.layout.entryKey(term, first), to: `${term.prefix.slice(0, -1)}0` };
    const found: Kept[] = [];
    try {
      if (options.scans) {
        for await (const record of this.#scan(term, first, { revision }, remaining))
          if (found.push(keep(record)) === limit) break;
        return found;
      }
      // First read only as many records as are missing, because the others are needed only if an entry is stale.
      for await (const page of this.pages(range, { revision }, remaining))
        for (const entries of [page.entries.splice(0, limit - found.length), page.entries]) {
          const records = await this.recordsOf(entries, { revision: page.revision }, remaining);
          for (const [at, record] of records.entries())
            if (record && this.layout.confirms(record, entries[at] as Pair) === true) found.push(keep(record));
          if (found.length >= limit) return found.slice(0, limit);
        }
    } catch (cause) {
      if (revision || !(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
      return this.#collect(term, options, remaining, keep);
    }
    return found;
  }

  /** Yields the records from the key `first` on that have a term, all at one revision. Throws if it cannot tell. */
  async *#scan(term: Term, first: Uint8Array, read: ReadOptions, remaining: Remaining) {
    const { layout } = this;
    const span = { ...layout.records.span({ prefix: '' }), key: concatBytes([layout.records.within, first as Bytes]) };
    const caller = withDeadline(this.parts.caller, remaining);
    for await (const { kvs, revision } of pagesOf(caller, rangeRequest(span, read), remaining()))
      for (const record of kvs.map((stored) => layout.records.pair(stored))) {
        let hasTerm = layout.hasTerm(record, term);
        if (hasTerm === 'unknown') {
          // Another program may have been able to index the record.
          const get = this.at(layout.entryKey(term, record.keyBytes)).get({ revision });
          const [entry] = (await this.paced().txn().then(get).commit(remaining())).results;
          hasTerm = entry !== undefined && layout.confirms(record, entry) === true;
          const stored = layout.storedTermsOf(record, term.index);
          if (!hasTerm && stored.terms === undefined) throw obstacleOf(term.index, record, stored.cause).error;
        }
        if (hasTerm) yield record;
      }
  }

  /** Yields entries at one revision, in pages that fit into a transaction. An empty range yields one empty page. */
  async *pages(keys: Keys, read: ReadOptions, remaining: Remaining) {
    const { space } = this.layout;
    const caller = withDeadline(this.parts.caller, remaining);
    for await (const { kvs, revision } of pagesOf(caller, rangeRequest(space.span(keys), read), remaining()))
      for (let at = 0; at === 0 || at < kvs.length; at += operationsMax)
        yield { entries: kvs.slice(at, at + operationsMax).map((stored) => space.pair(stored)), revision };
  }

  /** Returns the record of each entry, or undefined for an entry that is certainly stale. */
  async recordsOf(
    entries: readonly Pair[],
    read: ReadOptions,
    remaining: Remaining,
  ): Promise<(Pair<Read> | undefined)[]> {
    const { layout } = this;
    if (entries.length === 0) return [];
    const gets = entries.map((entry) => new KeyRef(layout.records, layout.recordKeyOf(entry)).get(read));
    try {
      // Wait out rate limits. Otherwise a value with many records could never be read.
      const { results } = await this.paced()
        .txn()
        .then(...gets)
        .commit(remaining());
      return results.map((record, at) => (record && layout.confirms(record, entries[at] as Pair) ? record : undefined));
    } catch (cause) {
      if (entries.length === 1 || !exceedsTxnLimits(cause)) throw cause;
      const half = entries.length >> 1;
      const first = await this.recordsOf(entries.slice(0, half), read, remaining);
      return [...first, ...(await this.recordsOf(entries.slice(half), read, remaining))];
    }
  }
}
