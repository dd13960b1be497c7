/** Runs compactions in slices, and measures each slice and the whole. */

import type { MvccCounters } from '../base/counters.js';
import type { BackgroundTask } from '../base/task-queue.js';
import type { Store } from '../mvcc/store.js';

export interface Clock {
  nowMs(): number;
  wallMs(): number;
}

/** At this rate of writes, a compaction that can wait takes only this share of the time. */
const busy = { revisionsPerMs: 2, share: 0.03, windowMs: 200 };

export class CompactionTask implements BackgroundTask {
  /** Start of the running compaction. Undefined if there is none. */
  #sinceMs: number | undefined;
  #restsUntilMs = 0;
  #window = { sinceMs: 0, revision: 0, isBusy: false };

  constructor(
    readonly store: Store,
    readonly counters: MvccCounters,
    readonly clock: Clock,
    readonly quotaBytes = 0,
  ) {}

  get isDue(): boolean {
    return !this.store.compactor.idle;
  }

  step(nowMs: number): number {
    const { compactor } = this.store;
    if (nowMs < this.#restsUntilMs) return this.#restsUntilMs - nowMs;
    if (compactor.nextStepAtMs <= nowMs) this.#slice(nowMs);
    return compactor.idle ? Number.POSITIVE_INFINITY : Math.max(0, compactor.nextStepAtMs - nowMs);
  }

  #isBusy(nowMs: number): boolean {
    const [{ revision }, passedMs] = [this.store, nowMs - this.#window.sinceMs];
    if (passedMs >= busy.windowMs)
      this.#window = {
        sinceMs: nowMs,
        revision,
        isBusy: revision - this.#window.revision >= busy.revisionsPerMs * passedMs,
      };
    return this.#window.isBusy;
  }

  /** Its memory is freed, nobody waits for it, and neither the quota nor the disk is near. */
  get #canWait(): boolean {
    const { compactor, values } = this.store;
    const hasRoom = 8 * values.sizeBytes() < this.quotaBytes && (values.space?.headroom ?? 0) > 64;
    return hasRoom && !compactor.isInIndex && !compactor.isAwaited;
  }

  #slice(nowMs: number): void {
    const { counters, clock } = this;
    const { compactor } = this.store;
    this.#sinceMs ??= nowMs;
    // Read before the step, because the step may end this phase of the compaction.
    const pauseMs = compactor.isInIndex ? counters.indexCompactionPauseMs : counters.compactionPauseMs;
    compactor.step(nowMs);
    pauseMs.observe(clock.nowMs() - nowMs);
    if (this.#isBusy(nowMs) && this.#canWait)
      this.#restsUntilMs = nowMs + Math.min(busy.windowMs, (clock.nowMs() - nowMs) / busy.share);
    if (!compactor.idle) return;
    counters.compactionTotalMs.observe(clock.nowMs() - this.#sinceMs);
    counters.lastCompactionSeconds = Math.floor(clock.wallMs() / 1000);
    this.#sinceMs = undefined;
  }
}
