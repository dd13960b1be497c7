/**
 * Selects the keys of a sorted or filtered range: all that match, or the first `limit` of them in sort order.
 *
 *     walk -> add, add, ... -> settle -> walk ... -> end
 *                              reads the values to sort by, each once; with a limit,
 *                              drops the keys that can no longer be among the first
 *
 * Equal keys stay in key order, whether the sort is ascending or descending. etcd guarantees no order here, but sorts
 * small ranges this way.
 */

import { compareBytes } from '../base/bytes.js';
import { sortedIndexes } from '../base/merge-sort.js';
import { type Budget, cost, valueCost, type Work } from '../base/work.js';
import { workSizes } from '../base/work-sizes.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import type { KeyState } from './key-index.js';
import { RangeEntries } from './range-entries.js';
import type { RangeQuery } from './range-query.js';
import type { Store } from './store.js';
import { headBytesMax, ValueHeads } from './value-heads.js';

/** Columns larger than this are not kept for the next range. */
const keptEntries = 4096;

/** With the copies that growing and sorting make. */
const entryBytes = 64;

export class RangeSelection {
  /** Number of keys that matched, including those that were dropped again. */
  matched = 0;
  /** Length of the selected key-values in a response. Like their order, it is known at the end. */
  kvsBytes = 0;
  entries = new RangeEntries();
  /** Undefined when the entries are already in order. */
  order: Uint32Array | undefined;
  readonly #store: Store;
  readonly #query: RangeQuery;
  readonly #budget: Budget;
  readonly #kv = new KeyValue();
  /** Maximum number of returned keys. */
  #keptMax = 0;
  #heads: ValueHeads | undefined;
  /** Number of entries whose value was read. */
  #read = 0;
  /** An entry ranked after this one cannot be selected any more. */
  #lastRank: number | undefined;

  constructor(store: Store, query: RangeQuery, budget: Budget) {
    this.#store = store;
    this.#query = query;
    this.#budget = budget;
  }

  /** Starts again for the current content of the query. */
  begin(): void {
    const { limit, byValue } = this.#query;
    this.#keptMax = limit > 0 ? limit : Number.POSITIVE_INFINITY;
    this.matched = this.kvsBytes = this.#read = 0;
    this.order = this.#lastRank = undefined;
    this.#heads = byValue ? new ValueHeads() : undefined;
    this.release();
    this.entries.count = 0;
  }

  /** About how much memory it takes to select from this range. 0 if the limit keeps that small. */
  bytesFor(key: Uint8Array, end: Uint8Array | undefined): number {
    const { limit, byValue } = this.#query;
    const { index, values } = this.#store;
    if (limit > 0 && limit <= workSizes.spareEntries) return 0;
    const keys = Math.min(index.count(key, end, 0), 3 * limit || Number.POSITIVE_INFINITY);
    const headBytes = byValue ? Math.min(headBytesMax, values.sizeBytes() / (1 + index.liveKeys)) : 0;
    return keys <= workSizes.spareEntries ? 0 : keys * (entryBytes + headBytes);
  }

  /** Frees the selection if it takes much memory. */
  release(): void {
    if (this.entries.mains.length > keptEntries) this.entries = new RangeEntries();
  }

  /** Number of returned keys. */
  get returned(): number {
    return Math.min(this.matched, this.#keptMax);
  }

  add(state: KeyState, length: number): void {
    const { sorted, byValue } = this.#query;
    const place = this.matched++;
    if (!sorted && place >= this.#keptMax) return;
    const rank = byValue ? 0 : this.#query.rankOf(state, place);
    if (byValue || !this.#isBeyond(rank)) this.entries.add(state, length, rank);
  }

  /** Reads values and drops surplus entries. Call it regularly while adding keys. */
  *settle(): Work<void> {
    if (this.#heads !== undefined) yield* this.#readValues(this.#heads);
    if (this.#query.sorted && this.entries.count >= 2 * this.#keptMax + workSizes.spareEntries) yield* this.#keepBest();
  }

  *end(): Work<void> {
    if (this.#heads !== undefined) yield* this.#readValues(this.#heads);
    if (this.#query.sorted && this.entries.count > 1) this.order = yield* this.#sort();
    this.#heads = undefined;
    const { returned } = this;
    for (let place = 0; place < returned; place++) {
      this.kvsBytes += rangeKvSize(this.entries.lengths[this.entryAt(place)] as number);
      if ((place + 1) % workSizes.spareEntries !== 0) continue;
      this.#budget.left -= workSizes.spareEntries * cost.comparison;
      if (this.#budget.left <= 0) yield;
    }
  }

  /** Index of the entry that is returned at `place`. */
  entryAt(place: number): number {
    return this.order === undefined ? place : (this.order[place] as number);
  }

  #isBeyond(rank: number): boolean {
    if (this.#lastRank === undefined) return false;
    return this.#query.descending ? rank < this.#lastRank : rank > this.#lastRank;
  }

  *#readValues(heads: ValueHeads): Work<void> {
    const { entries } = this;
    const end = entries.count;
    for (let from = this.#read; from < end; from++) {
      const { length } = this.#readValue(from, heads);
      this.#budget.left -= valueCost(length);
      if (this.#budget.left <= 0) yield;
    }
    entries.count = this.#read;
  }

  /** Reads the value of the entry at `from`. If the entry can still be selected, moves it to position `#read`. */
  #readValue(from: number, heads: ValueHeads): { readonly length: number } {
    const { entries } = this;
    const kv = this.#kv;
    const stored = this.#storedAt(from);
    kv.decode(stored, 0, stored.length);
    const { value } = kv;
    const rank = rankOf(value);
    if (this.#isBeyond(rank)) return stored;
    const to = this.#read++;
    entries.move(from, to);
    entries.ranks[to] = rank;
    heads.add(value);
    return stored;
  }

  #storedAt(entry: number) {
    return this.#store.stored(this.entries.mains[entry] as number, this.entries.subs[entry] as number);
  }

  *#keepBest(): Work<void> {
    const [entries, heads] = [this.entries, this.#heads];
    const order = yield* this.#sort();
    const kept = new RangeEntries();
    kept.reserve(2 * this.#keptMax + 2 * workSizes.spareEntries);
    const keptHeads = heads && new ValueHeads();
    for (let place = 0; place < this.#keptMax; place++) {
      const entry = order[place] as number;
      kept.copy(entries, entry, place);
      if (heads !== undefined) keptHeads?.copy(heads, entry);
      this.#budget.left -= cost.key;
      if (this.#budget.left <= 0) yield;
    }
    this.#heads = keptHeads;
    kept.count = this.#read = this.#keptMax;
    this.#lastRank = kept.ranks[this.#keptMax - 1];
    this.entries = kept;
  }

  #sort(): Work<Uint32Array> {
    const { descending } = this.#query;
    const heads = this.#heads;
    const { ranks } = this.entries;
    const sign = descending ? -1 : 1;
    const inOrder = (a: number, b: number) => {
      const difference = (ranks[a] as number) - (ranks[b] as number);
      if (difference !== 0 || heads === undefined) return difference * sign <= 0;
      return this.#compareValues(heads, a, b) * sign <= 0;
    };
    return sortedIndexes(this.entries.count, inOrder, this.#budget);
  }

  #compareValues(heads: ValueHeads, a: number, b: number): number {
    const order = heads.compare(a, b);
    this.#budget.left -= cost.key;
    if (order !== 0 || heads.areWhole(a, b)) return order;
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

/** The first six bytes as a number. A value never ranks above a longer one that begins with it. */
function rankOf(value: Uint8Array): number {
  let rank = 0;
  for (let i = 0; i < 6; i++) rank = rank * 256 + (value[i] ?? 0);
  return rank;
}
