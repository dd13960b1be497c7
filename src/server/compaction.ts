/** Runs compactions in slices, and measures each slice and the whole. */

import type { MvccCounters } from '../base/counters.js';
import { type Slices, untilWoken } from '../base/task-queue.js';
import type { World } from '../member/ports/world.js';
import type { Store } from '../mvcc/store.js';

type Clock = Pick<World, 'nowMs' | 'wallMs'>;

/** Must be woken when a compaction is scheduled, and when it falls behind. */
export function* compactions({ compactor }: Store, counters: MvccCounters, clock: Clock): Slices {
  /** Start of the running compaction. Undefined if there is none. */
  let sinceMs: number | undefined;
  const slice = (nowMs: number) => {
    sinceMs ??= nowMs;
    // Read before the step, because the step may end this phase of the compaction.
    const pauseMs = compactor.isInIndex ? counters.indexCompactionPauseMs : counters.compactionPauseMs;
    compactor.step(nowMs);
    pauseMs.observe(clock.nowMs() - nowMs);
    if (!compactor.idle) return;
    counters.compactionTotalMs.observe(clock.nowMs() - sinceMs);
    counters.lastCompactionSeconds = Math.floor(clock.wallMs() / 1000);
    sinceMs = undefined;
  };
  for (let restMs = untilWoken; ; ) {
    const nowMs: number = yield restMs;
    if (compactor.nextStepAtMs <= nowMs || compactor.isBehind) slice(nowMs);
    if (compactor.isBehind) restMs = 0;
    else restMs = compactor.idle ? untilWoken : Math.max(0, compactor.nextStepAtMs - nowMs);
  }
}
