/**
 * Selects the keys of a sorted or filtered range: all that match, or the first `limit` of them in sort order.
 *
 *     walk -> add, add, ... -> prune -> walk ... -> end
 *                              reads the values to sort by, each once; with a limit,
 *                              drops the keys that can no longer be among the first
 *
 * Keys that tie stay in key order, whether the sort is ascending or descending. etcd guarantees no order here, but
 * sorts small ranges this way.
 */

import { compareBytes } from '../base/bytes.js';
import { sortedIndexes } from '../base/collections/merge-sort.js';
import { type Budget, cost, valueCost, type Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import type { KeyState } from './key-index.js';
import { RangeEntries } from './range-entries.js';
import type { RangeQuery } from './range-query.js';
import type { Store } from './store.js';
import { prefixBytesMax, ValuePrefixes } from './value-prefixes.js';

/** Columns larger than this are not kept for the next range. */
const reusedEntriesMax = 4096;

/** The memory per entry, including the copies made by growing and sorting. */
const entryBytes = 64;

export class RangeSelection {
  /** Number of keys that matched, including those that were dropped again. */
  matchedCount = 0;
  /** The encoded size of the selected key-values. Valid only after `end`, like `order`. */
  kvsBytes = 0;
  entries = new RangeEntries();
  /** The entry indexes in sort order, or undefined if the entries are already sorted. */
  order: Uint32Array | undefined;
  readonly #store: Store;
  readonly #query: RangeQuery;
  readonly #budget: Budget;
  readonly #kv = new KeyValue();
  /** Maximum number of returned keys. */
  #limit = 0;
  #prefixes: ValuePrefixes | undefined;
  /** Number of entries whose value was read. */
  #readCount = 0;
  /** An entry ranked after this one cannot be selected any more. */
  #cutoffRank: number | undefined;

  constructor(store: Store, query: RangeQuery, budget: Budget) {
    this.#store = store;
    this.#query = query;
    this.#budget = budget;
  }

  /** Resets the selection for the current query. */
  begin(): void {
    const { limit, byValue } = this.#query;
    this.#limit = limit > 0 ? limit : Number.POSITIVE_INFINITY;
    this.matchedCount = this.kvsBytes = this.#readCount = 0;
    this.order = this.#cutoffRank = undefined;
    this.#prefixes = byValue ? new ValuePrefixes() : undefined;
    this.release();
    this.entries.count = 0;
  }

  /** About how much memory it takes to select from this range. 0 if the limit keeps that small. */
  estimateMemoryBytes(key: Uint8Array, end: Uint8Array | undefined): number {
    const { limit, byValue } = this.#query;
    const { index, values } = this.#store;
    if (limit > 0 && limit <= workSizes.spareEntries) return 0;
    const keys = Math.min(index.count(key, end, 0), 3 * limit || Number.POSITIVE_INFINITY);
    const prefixBytes = byValue ? Math.min(prefixBytesMax, values.sizeBytes() / (1 + index.liveKeys)) : 0;
    return keys <= workSizes.spareEntries ? 0 : keys * (entryBytes + prefixBytes);
  }

  /** Frees the selection if it takes much memory. */
  release(): void {
    if (this.entries.mains.length > reusedEntriesMax) this.entries = new RangeEntries();
  }

  /** Number of returned keys. */
  get returnedCount(): number {
    return Math.min(this.matchedCount, this.#limit);
  }

  add(state: KeyState, length: number): void {
    const { sorted, byValue } = this.#query;
    const position = this.matchedCount++;
    if (!sorted && position >= this.#limit) return;
    const rank = byValue ? 0 : this.#query.rankOf(state, position);
    if (byValue || !this.#isPastLimit(rank)) this.entries.add(state, length, rank);
  }

  /** Reads values and drops surplus entries. Call it regularly while adding keys. */
  *prune(): Work<void> {
    if (this.#prefixes !== undefined) yield* this.#readValues(this.#prefixes);
    if (this.#query.sorted && this.entries.count >= 2 * this.#limit + workSizes.spareEntries)
      yield* this.#trimToLimit();
  }

  *end(): Work<void> {
    if (this.#prefixes !== undefined) yield* this.#readValues(this.#prefixes);
    if (this.#query.sorted && this.entries.count > 1) this.order = yield* this.#sort();
    this.#prefixes = undefined;
    const { returnedCount } = this;
    for (let position = 0; position < returnedCount; position++) {
      this.kvsBytes += rangeKvSize(this.entries.lengths[this.entryAt(position)] as number);
      if ((position + 1) % workSizes.spareEntries !== 0) continue;
      this.#budget.left -= workSizes.spareEntries * cost.comparison;
      if (this.#budget.left <= 0) yield;
    }
  }

  /** Index of the entry that is returned at `position`. */
  entryAt(position: number): number {
    return this.order === undefined ? position : (this.order[position] as number);
  }

  #isPastLimit(rank: number): boolean {
    if (this.#cutoffRank === undefined) return false;
    return this.#query.descending ? rank < this.#cutoffRank : rank > this.#cutoffRank;
  }

  *#readValues(prefixes: ValuePrefixes): Work<void> {
    const { entries } = this;
    const end = entries.count;
    for (let from = this.#readCount; from < end; from++) {
      const { length } = this.#readValue(from, prefixes);
      this.#budget.left -= valueCost(length);
      if (this.#budget.left <= 0) yield;
    }
    entries.count = this.#readCount;
  }

  /** Reads the value of the entry at `from`. If the entry can still be selected, moves it to position `#readCount`. */
  #readValue(from: number, prefixes: ValuePrefixes): { readonly length: number } {
    const { entries } = this;
    const kv = this.#kv;
    const stored = this.#storedAt(from);
    kv.decode(stored, 0, stored.length);
    const { value } = kv;
    const rank = rankOf(value);
    if (this.#isPastLimit(rank)) return stored;
    const to = this.#readCount++;
    entries.move(from, to);
    entries.ranks[to] = rank;
    prefixes.add(value);
    return stored;
  }

  #storedAt(entry: number) {
    return this.#store.getStored(this.entries.mains[entry] as number, this.entries.subs[entry] as number);
  }

  *#trimToLimit(): Work<void> {
    const [entries, prefixes] = [this.entries, this.#prefixes];
    const order = yield* this.#sort();
    const top = new RangeEntries();
    top.reserve(2 * this.#limit + 2 * workSizes.spareEntries);
    const topPrefixes = prefixes && new ValuePrefixes();
    for (let position = 0; position < this.#limit; position++) {
      const entry = order[position] as number;
      top.copy(entries, entry, position);
      if (prefixes !== undefined) topPrefixes?.copy(prefixes, entry);
      this.#budget.left -= cost.key;
      if (this.#budget.left <= 0) yield;
    }
    this.#prefixes = topPrefixes;
    top.count = this.#readCount = this.#limit;
    this.#cutoffRank = top.ranks[this.#limit - 1];
    this.entries = top;
  }

  #sort(): Work<Uint32Array> {
    const { descending } = this.#query;
    const prefixes = this.#prefixes;
    const { ranks } = this.entries;
    const sign = descending ? -1 : 1;
    const inOrder = (a: number, b: number) => {
      const difference = (ranks[a] as number) - (ranks[b] as number);
      if (difference !== 0 || prefixes === undefined) return difference * sign <= 0;
      return this.#compareValues(prefixes, a, b) * sign <= 0;
    };
    return sortedIndexes(this.entries.count, inOrder, this.#budget);
  }

  #compareValues(prefixes: ValuePrefixes, a: number, b: number): number {
    const order = prefixes.compare(a, b);
    this.#budget.left -= cost.key;
    if (order !== 0 || prefixes.isEitherComplete(a, b)) return order;
    const first = this.#valueAt(a).slice();
    const second = this.#valueAt(b);
    this.#budget.left -= valueCost(first.length) + valueCost(second.length);
    return compareBytes(first, second);
  }

  #valueAt(entry: number) {
    const stored = this.#storedAt(entry);
    this.#kv.decode(stored, 0, stored.length);
    return this.#kv.value;
  }
}

/** Returns a numeric sort key: the first six bytes, zero-padded so that a prefix never sorts after a longer value. */
function rankOf(value: Uint8Array): number {
  let rank = 0;
  for (let i = 0; i < 6; i++) rank = rank * 256 + (value[i] ?? 0);
  return rank;
}
