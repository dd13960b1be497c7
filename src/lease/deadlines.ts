/**
 * Tracks when each lease expires, by the leader's monotonic clock. No other member expires leases.
 *
 * The slots of the leases form a heap, ordered by the time at which each must be checked. A renewal only writes the new
 * deadline, and the lease keeps its place in the heap. If a check finds that the lease has not expired, the lease moves
 * to the place of its new deadline. A renewal therefore costs the same with a hundred thousand leases as with one.
 *
 *     deadline   when the lease expires            `Infinity` if this member does not lead
 *     check      when it is checked next           at or before the deadline; after it while a revocation is in flight
 */
import { check } from '../base/check.js';
import { sortedIndexes } from '../base/collections/merge-sort.js';
import { type LeaseId, noLease } from '../base/ids.js';
import { type Budget, cost, type Work } from '../base/tasks/work.js';
import type { LeaseListener, LeaseSlot, LeaseStore } from './store.js';

/** How long to wait before retrying the revocation of an expired lease, in case the proposal was lost. */
const retryMs = 3000;
/** Limits revocations, so that a mass expiry does not overload the leader. Source: etcd `leaseRevokeRate`. */
const revokesPerSecondMax = 1000;
const notInHeap = -1;

export class Deadlines implements LeaseListener {
  readonly #store: LeaseStore;
  readonly #nowMs: () => number;
  /** Indexed by slot. */
  #deadlineMs = new Float64Array(16).fill(Number.POSITIVE_INFINITY);
  #checkMs = new Float64Array(16);
  /** The index of each slot in the heap, or -1. */
  #heapIndex = new Int32Array(16).fill(notInHeap);
  #heap = new Int32Array(16);
  #size = 0;
  #isLeader = false;
  #onDemoted: () => void = () => {};
  /** Number of renewals since the start, for the metrics. */
  renewals = 0;

  constructor(store: LeaseStore, nowMs: () => number) {
    this.#store = store;
    this.#nowMs = nowMs;
    store.addListener(this);
  }

  get isLeader(): boolean {
    return this.#isLeader;
  }

  /** Called on becoming leader. Every lease gets a fresh time to live, plus `extendMs` for the election's duration. */
  promote(extendMs: number): void {
    this.#isLeader = true;
    this.#rebuild(extendMs);
  }

  demote(): void {
    this.#isLeader = false;
    this.#size = 0;
    this.#heapIndex.fill(notInHeap);
    this.#deadlineMs.fill(Number.POSITIVE_INFINITY);
    this.#onDemoted();
  }

  /** Registers a callback for when this member stops leading, and all deadlines become invalid. */
  onDemoted(listener: () => void): void {
    this.#onDemoted = listener;
  }

  granted(slot: LeaseSlot): void {
    if (slot >= this.#heapIndex.length) this.#grow(slot);
    if (!this.#isLeader) return;
    this.#setDeadline(slot, this.#nowMs() + this.#store.initialTtlSecondsOf(slot) * 1000);
  }

  revoked(slot: LeaseSlot): void {
    this.#remove(slot);
    this.#deadlineMs[slot] = Number.POSITIVE_INFINITY;
  }

  restored(): void {
    this.#rebuild(0);
  }

  /** Gives a lease its full time to live again. The caller has checked that it has not expired. */
  renew(slot: LeaseSlot): void {
    check(this.#heapIndex[slot] !== notInHeap, 'only the leader renews leases, and only those that exist');
    this.renewals++;
    this.#setDeadline(slot, this.#nowMs() + this.#store.ttlSecondsOf(slot) * 1000);
  }

  isExpired(slot: LeaseSlot): boolean {
    return (this.#deadlineMs[slot] as number) <= this.#nowMs();
  }

  /** The time until the lease expires, or `Infinity` if this member is not the leader. */
  remainingMs(slot: LeaseSlot): number {
    return (this.#deadlineMs[slot] as number) - this.#nowMs();
  }

  /**
   * Returns up to `max` leases that had expired by `nowMs`, the longest overdue first. Each is returned again later,
   * until it is revoked.
   */
  takeDue(max: number, nowMs = this.#nowMs()): LeaseId[] {
    const due: LeaseId[] = [];
    while (this.#size > 0 && due.length < max) {
      const slot = this.#heap[0] as number;
      if ((this.#checkMs[slot] as number) > nowMs) break;
      const deadlineMs = this.#deadlineMs[slot] as number;
      if (deadlineMs <= nowMs) due.push(this.#store.idOf(slot));
      this.#scheduleCheck(slot, deadlineMs <= nowMs ? nowMs + retryMs : deadlineMs);
    }
    return due;
  }

  /** Returns the lease IDs sorted by remaining time, as of the moment this call starts. */
  *sortedByExpiry(budget: Budget): Work<BigInt64Array> {
    const ids = this.#store.copyIds();
    const dueMs = this.#isLeader ? this.#deadlineMs.slice(0, ids.length) : undefined;
    let count = 0;
    for (let slot = 0; slot < ids.length; slot++) {
      if (ids[slot] !== noLease) {
        if (dueMs !== undefined) dueMs[count] = dueMs[slot] as number;
        ids[count++] = ids[slot] as bigint;
      }
      budget.left -= cost.key;
      if (budget.left <= 0) yield;
    }
    if (dueMs === undefined) return ids.subarray(0, count);
    const order = yield* sortedIndexes(count, (a, b) => (dueMs[a] as number) <= (dueMs[b] as number), budget);
    const sorted = new BigInt64Array(count);
    for (let at = 0; at < count; at++) {
      sorted[at] = ids[order[at] as number] as bigint;
      budget.left -= cost.comparison;
      if (budget.left <= 0) yield;
    }
    return sorted;
  }

  #rebuild(extendMs: number): void {
    const slotsEnd = this.#store.slotsEnd;
    if (slotsEnd > this.#heapIndex.length) this.#grow(slotsEnd);
    this.#size = 0;
    this.#heapIndex.fill(notInHeap);
    this.#deadlineMs.fill(Number.POSITIVE_INFINITY);
    if (!this.#isLeader) return;
    const nowMs = this.#nowMs();
    for (let slot = 0; slot < slotsEnd; slot++) {
      if (this.#store.idOf(slot) === noLease) continue;
      this.#setDeadline(slot, nowMs + extendMs + this.#store.initialTtlSecondsOf(slot) * 1000);
    }
    if (this.#store.size >= revokesPerSecondMax) this.#spreadDeadlines(nowMs, extendMs);
  }

  /**
   * Delays some of the leases that would otherwise expire in the same second. Many may have piled up while there was no
   * leader. A quarter of the maximum rate stays free for other leases. The arithmetic is that of etcd's
   * `lessor.Promote`.
   */
  #spreadDeadlines(nowMs: number, extendMs: number): void {
    const perSecond = (3 * revokesPerSecondMax) / 4;
    const slots = this.#heap.slice(0, this.#size);
    const before = this.#deadlineMs.slice();
    slots.sort((a, b) => (before[a] as number) - (before[b] as number));
    let windowMs = before[slots[0] as number] as number;
    let windowEndMs = windowMs + 1000;
    let count = 0;
    for (const slot of slots) {
      const dueMs = before[slot] as number;
      if (dueMs > windowEndMs) {
        windowMs = dueMs;
        windowEndMs = windowMs + 1000;
        count = 1;
        continue;
      }
      count++;
      if (count <= perSecond) continue;
      // A lease that is due n seconds after the start of the window needs n seconds less of delay.
      const delayMs = 1000 * (count / perSecond) - (dueMs - windowMs);
      windowEndMs = windowMs + delayMs;
      this.#setDeadline(slot, nowMs + delayMs + extendMs + this.#store.initialTtlSecondsOf(slot) * 1000);
    }
  }

  #setDeadline(slot: LeaseSlot, deadlineMs: number): void {
    this.#deadlineMs[slot] = deadlineMs;
    if (this.#heapIndex[slot] === notInHeap) {
      this.#heapIndex[slot] = this.#size;
      this.#heap[this.#size++] = slot;
      this.#checkMs[slot] = Number.POSITIVE_INFINITY;
    }
    if ((this.#checkMs[slot] as number) > deadlineMs) this.#scheduleCheck(slot, deadlineMs);
  }

  #scheduleCheck(slot: LeaseSlot, checkMs: number): void {
    const earlier = checkMs < (this.#checkMs[slot] as number);
    this.#checkMs[slot] = checkMs;
    if (earlier) this.#siftUp(slot);
    else this.#siftDown(slot);
  }

  #remove(slot: LeaseSlot): void {
    const index = this.#heapIndex[slot] as number;
    if (index === notInHeap) return;
    this.#heapIndex[slot] = notInHeap;
    const last = this.#heap[--this.#size] as number;
    if (last === slot) return;
    this.#put(last, index);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  #put(slot: LeaseSlot, index: number): void {
    this.#heap[index] = slot;
    this.#heapIndex[slot] = index;
  }

  #siftUp(slot: LeaseSlot): void {
    const checkMs = this.#checkMs[slot] as number;
    let index = this.#heapIndex[slot] as number;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const parentSlot = this.#heap[parent] as number;
      if ((this.#checkMs[parentSlot] as number) <= checkMs) break;
      this.#put(parentSlot, index);
      index = parent;
    }
    this.#put(slot, index);
  }

  #siftDown(slot: LeaseSlot): void {
    const checkMs = this.#checkMs[slot] as number;
    let index = this.#heapIndex[slot] as number;
    for (let child = index * 2 + 1; child < this.#size; child = index * 2 + 1) {
      const right = child + 1;
      if (right < this.#size && this.#checkMsAt(right) < this.#checkMsAt(child)) child = right;
      if (this.#checkMsAt(child) >= checkMs) break;
      this.#put(this.#heap[child] as number, index);
      index = child;
    }
    this.#put(slot, index);
  }

  #checkMsAt(index: number): number {
    return this.#checkMs[this.#heap[index] as number] as number;
  }

  #grow(slot: LeaseSlot): void {
    let capacity = this.#heapIndex.length;
    while (capacity <= slot) capacity *= 2;
    const deadlineMs = new Float64Array(capacity).fill(Number.POSITIVE_INFINITY);
    deadlineMs.set(this.#deadlineMs);
    const checkMs = new Float64Array(capacity);
    checkMs.set(this.#checkMs);
    const index = new Int32Array(capacity).fill(notInHeap);
    index.set(this.#heapIndex);
    const heap = new Int32Array(capacity);
    heap.set(this.#heap);
    this.#deadlineMs = deadlineMs;
    this.#checkMs = checkMs;
    this.#heapIndex = index;
    this.#heap = heap;
  }
}
