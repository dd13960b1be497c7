/**
 * On the leader, checkpoints the remaining TTL of long leases if the feature gate LeaseCheckpoint is on. The next
 * leader then starts with that time instead of the full time to live.
 *
 * Each lease is checkpointed once per interval. Twice a second, all leases are scanned for those that are due, which
 * takes a tenth of a millisecond for a hundred thousand.
 */
import type { LeaseId } from '../base/ids.js';
import type { Deadlines } from './deadlines.js';
import type { LeaseListener, LeaseSlot, LeaseStore } from './store.js';

const scanIntervalMs = 500;
/** Limit on the leases in one log entry. Source: etcd `maxLeaseCheckpointBatchSize`. */
const batchMax = 1000;

export type LeaseCheckpoint = { readonly id: LeaseId; readonly remainingSeconds: number };

export interface CheckpointerDeps {
  readonly store: LeaseStore;
  readonly deadlines: Deadlines;
  /** 5 minutes in etcd (`leaseCheckpointInterval`). */
  readonly intervalMs: number;
  propose(checkpoints: readonly LeaseCheckpoint[]): void;
}

export class Checkpointer implements LeaseListener {
  readonly #deps: CheckpointerDeps;
  #nextScanMs = 0;
  /** Indexed by slot: the time of the lease's next checkpoint, or NaN until the next scan schedules it. */
  #dueMs = new Float64Array(16).fill(Number.NaN);

  constructor(deps: CheckpointerDeps) {
    this.#deps = deps;
    deps.store.addListener(this);
    this.restored();
  }

  /** Must be called at least twice a second. */
  tick(nowMs: number): void {
    const { store, deadlines, propose } = this.#deps;
    if (nowMs < this.#nextScanMs || !deadlines.isLeader) return;
    this.#nextScanMs = nowMs + scanIntervalMs;
    let batch: LeaseCheckpoint[] = [];
    for (let slot = 0; slot < store.slotsEnd; slot++) {
      if (!this.#pollDue(slot, nowMs)) continue;
      const remainingSeconds = Math.ceil(deadlines.remainingMs(slot) / 1000);
      if (remainingSeconds <= 0 || remainingSeconds >= store.ttlSecondsOf(slot)) continue;
      batch.push({ id: store.idOf(slot), remainingSeconds });
      if (batch.length < batchMax) continue;
      propose(batch);
      batch = [];
    }
    if (batch.length > 0) propose(batch);
  }

  /** Whether to checkpoint now; also schedules the next check. Skips leases with at most one interval left. */
  #pollDue(slot: LeaseSlot, nowMs: number): boolean {
    const dueMs = this.#dueMs[slot] as number;
    if (dueMs > nowMs) return false;
    const { store, intervalMs } = this.#deps;
    const isLong = store.idOf(slot) !== 0n && store.ttlSecondsOf(slot) * 1000 > intervalMs;
    this.#dueMs[slot] = isLong ? nowMs + intervalMs : Number.POSITIVE_INFINITY;
    return isLong && !Number.isNaN(dueMs) && store.initialTtlSecondsOf(slot) * 1000 > intervalMs;
  }

  granted(slot: LeaseSlot): void {
    if (slot >= this.#dueMs.length) this.#grow(slot);
    this.#dueMs[slot] = Number.NaN;
  }

  revoked(slot: LeaseSlot): void {
    this.#dueMs[slot] = Number.POSITIVE_INFINITY;
  }

  restored(): void {
    const { slotsEnd } = this.#deps.store;
    if (slotsEnd > this.#dueMs.length) this.#grow(slotsEnd);
    this.#dueMs.fill(Number.NaN);
  }

  #grow(slot: LeaseSlot): void {
    const dueMs = new Float64Array(Math.max(slot + 1, this.#dueMs.length * 2)).fill(Number.NaN);
    dueMs.set(this.#dueMs);
    this.#dueMs = dueMs;
  }
}
