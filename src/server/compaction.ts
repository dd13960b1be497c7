/** Runs compactions in slices, and records the duration of each slice and of each compaction. */

import type { MvccCounters } from '../base/metrics/counters.js';
import { type Slices, untilWoken } from '../base/tasks/task-queue.js';
import type { World } from '../member/ports/world.js';
import type { Store } from '../mvcc/store.js';

type Clock = Pick<World, 'nowMs' | 'wallMs'>;

/** The compaction task. The caller must wake it when a compaction is scheduled or falls behind. */
export function* compactions({ compactor }: Store, counters: MvccCounters, clock: Clock): Slices {
  /** Start of the running compaction. Undefined if there is none. */
  let startedMs: number | undefined;
  const runSlice = (nowMs: number) => {
    startedMs ??= nowMs;
    // Read before the step, because the step may end this phase of the compaction.
    const pauseMs = compactor.isScanningIndex ? counters.indexCompactionPauseMs : counters.compactionPauseMs;
    compactor.step(nowMs);
    pauseMs.observe(clock.nowMs() - nowMs);
    if (!compactor.idle) return;
    counters.compactionTotalMs.observe(clock.nowMs() - startedMs);
    counters.lastCompactionSeconds = Math.floor(clock.wallMs() / 1000);
    startedMs = undefined;
  };
  for (let sleepMs = untilWoken; ;) {
    const nowMs: number = yield sleepMs;
    if (compactor.nextStepAtMs <= nowMs || compactor.isBehind) runSlice(nowMs);
    if (compactor.isBehind) sleepMs = 0;
    else sleepMs = compactor.idle ? untilWoken : Math.max(0, compactor.nextStepAtMs - nowMs);
  }
}
