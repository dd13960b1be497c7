/**
 * Decides which files can be deleted: everything before the newest snapshot that predates the retention period.
 *
 *     S-------S-------S-------S-------S--->
 *     deleted | kept    ^ now - retention
 */
import { type Span, skewMs } from '../coverage.js';
import type { StoredFile } from '../format/names.js';

export interface RetentionPeriod {
  readonly keepFromMs: number;
  readonly nowMs: number;
  /** How long the member has been trying to upload. This counts as elapsed time even though it has no coverage. */
  readonly failedMs?: number;
  readonly snapshotIntervalMs: number;
  /** The current chain's coverage. */
  readonly coverage: readonly Span[];
}

/** The oldest snapshot to keep, or undefined to delete nothing. `snapshots` are those of one cluster, chain after chain. */
export function retentionBase(snapshots: readonly StoredFile[], period: RetentionPeriod): StoredFile | undefined {
  const { nowMs } = period;
  const keepFromMs = extendedStart(snapshots, period);
  let base: StoredFile | undefined;
  for (const snapshot of snapshots) {
    if (snapshot.timeMs <= keepFromMs) base = snapshot;
    // Stop at the first snapshot within the period. Later ones that look older have wrong timestamps, as do future
    // ones, which are skipped.
    else if (snapshot.timeMs <= nowMs + skewMs) break;
  }
  return base;
}

/**
 * Extends the retention period by any time without coverage or snapshots. Either the cluster was down, or it has
 * started with a clock that is ahead, and neither is a reason to delete older backups.
 */
function extendedStart(
  snapshots: readonly StoredFile[],
  { keepFromMs, nowMs, failedMs = 0, snapshotIntervalMs, coverage }: RetentionPeriod,
): number {
  let [startMs, laterMs] = [keepFromMs, nowMs];
  for (const { timeMs } of snapshots.toReversed()) {
    if (laterMs <= startMs) break;
    if (timeMs > laterMs) continue;
    let unknownMs = Math.min(laterMs, nowMs - failedMs) - timeMs - snapshotIntervalMs;
    for (const { from, to } of coverage)
      unknownMs -= Math.max(0, Math.min(to.timeMs, laterMs) - Math.max(from.timeMs, timeMs));
    startMs -= Math.max(0, unknownMs);
    laterMs = timeMs;
  }
  return startMs;
}
