/**
 * A range request, translated into the parameters of an index scan. etcd's special cases are resolved here, once:
 *
 * - A sort target without an order sorts ascending. The walk still ends at the limit, so only the keys up to there are
 *   sorted.
 * - With keys only, key-values keep their lease, as before etcd 3.7, because Vitess recognizes locks by it. They are
 *   made from the index, or from the stored bytes if they are sorted or filtered.
 * - Filters apply after counting: `count` covers the entire range.
 */
import { type RangeRequest, sortOrder, sortTarget } from '../wire/messages/kv-requests.js';
import type { KeyState } from './key-index.js';

/** The source from which the returned key-values are built. */
export const valueSource = {
  /** The stored bytes, unchanged. */
  stored: 0,
  /** Only the index. */
  fromIndex: 1,
  /** The stored bytes without the value. */
  trimmed: 2,
} as const;
export type ValueSource = (typeof valueSource)[keyof typeof valueSource];

export class RangeQuery {
  countOnly = false;
  /** 0 means "no limit". */
  limit = 0;
  /** Number of matching keys after which the walk may end. 0 when it has to see all keys. */
  walkLimit = 0;
  valueSource: ValueSource = valueSource.stored;
  /** True when all matching keys have to be collected before the first one is written. */
  needsSelection = false;
  sorted = false;
  byValue = false;
  descending = false;

  #target = 0;
  #filtered = false;
  #minMod = 0;
  #maxMod = 0;
  #minCreate = 0;
  #maxCreate = 0;

  read(request: RangeRequest): void {
    this.#minMod = request.minModRevision;
    this.#maxMod = request.maxModRevision;
    this.#minCreate = request.minCreateRevision;
    this.#maxCreate = request.maxCreateRevision;
    this.#filtered = this.#minMod !== 0 || this.#maxMod !== 0 || this.#minCreate !== 0 || this.#maxCreate !== 0;
    this.#target = request.sortTarget;
    this.byValue = request.sortTarget === sortTarget.value;
    this.descending = request.sortOrder === sortOrder.descend;
    this.sorted = this.#target !== sortTarget.key || this.descending;
    this.needsSelection = this.sorted || this.#filtered;
    this.countOnly = request.countOnly;
    this.limit = Math.max(request.limit, 0);
    const endsAtLimit = !this.#filtered && (request.sortOrder === sortOrder.none || !this.sorted);
    this.walkLimit = endsAtLimit ? this.limit : 0;
    if (!request.keysOnly) this.valueSource = valueSource.stored;
    else this.valueSource = this.needsSelection ? valueSource.trimmed : valueSource.fromIndex;
  }

  matches(state: KeyState): boolean {
    if (!this.#filtered) return true;
    if (this.#maxMod !== 0 && state.main > this.#maxMod) return false;
    if (this.#minMod !== 0 && state.main < this.#minMod) return false;
    if (this.#maxCreate !== 0 && state.create > this.#maxCreate) return false;
    return this.#minCreate === 0 || state.create >= this.#minCreate;
  }

  /** The number by which the key is sorted. `position` is its position in key order. */
  rankOf(state: KeyState, position: number): number {
    if (this.#target === sortTarget.version) return state.version;
    if (this.#target === sortTarget.create) return state.create;
    return this.#target === sortTarget.mod ? state.main : position;
  }
}
