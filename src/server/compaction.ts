/** Runs compactions in slices, and measures each slice and the whole. */

import type { MvccCounters } from '../base/counters.js';
import type { BackgroundTask } from '../base/task-queue.js';
import type { Store } from '../mvcc/store.js';

export interface Clock {
  nowMs(): number;
  wallMs(): number;
}

/** While compaction is behind, a turn runs up to this many of its slices: about 7 MiB of values, or 32,000 keys. */
const slicesPerTurnMax = 32;

export class CompactionTask implements BackgroundTask {
  /** Start of the running compaction. Undefined if there is none. */
  #sinceMs: number | undefined;

  constructor(
    readonly store: Store,
    readonly counters: MvccCounters,
    readonly clock: Clock,
  ) {}

  step(nowMs: number): number {
    const { compactor } = this.store;
    if (compactor.nextStepAtMs <= nowMs || compactor.isBehind) this.#slice(nowMs);
    for (let slices = 1; slices < slicesPerTurnMax && compactor.isBehind; slices++) this.#slice(this.clock.nowMs());
    if (compactor.isBehind) return 0;
    return compactor.idle ? Number.POSITIVE_INFINITY : Math.max(0, compactor.nextStepAtMs - nowMs);
  }

  #slice(nowMs: number): void {
    const { counters, clock } = this;
    const { compactor } = this.store;
    this.#sinceMs ??= nowMs;
    // Read before the step, because the step may end this phase of the compaction.
    const pauseMs = compactor.isInIndex ? counters.indexCompactionPauseMs : counters.compactionPauseMs;
    compactor.step(nowMs);
    pauseMs.observe(clock.nowMs() - nowMs);
    if (!compactor.idle) return;
    counters.compactionTotalMs.observe(clock.nowMs() - this.#sinceMs);
    counters.lastCompactionSeconds = Math.floor(clock.wallMs() / 1000);
    this.#sinceMs = undefined;
  }
}
