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

/** Returns the oldest snapshot to keep, or undefined to keep all. `snapshots` are one cluster's, in chain order. */
export function retentionBase(snapshots: readonly StoredFile[], period: RetentionPeriod): StoredFile | undefined {
  const { nowMs } = period;
  const keepFromMs = extendedKeepFromMs(snapshots, period);
  let base: StoredFile | undefined;
  for (const snapshot of snapshots) {
    if (snapshot.timeMs <= keepFromMs) base = snapshot;
    // Stop at the first snapshot within the period. Any later snapshot that looks older has a wrong timestamp.
    // Snapshots dated in the future are wrong too, so skip them.
    else if (snapshot.timeMs <= nowMs + skewMs) break;
  }
  return base;
}

/**
 * Extends the retention period by any time without coverage or snapshots. Either the cluster was down, or it has
 * started with a clock that is ahead, and neither is a reason to delete older backups.
 */
function extendedKeepFromMs(
  snapshots: readonly StoredFile[],
  { keepFromMs, nowMs, failedMs = 0, snapshotIntervalMs, coverage }: RetentionPeriod,
): number {
  let [startMs, laterMs] = [keepFromMs, nowMs];
  for (const { timeMs } of snapshots.toReversed()) {
    if (laterMs <= startMs) break;
    if (timeMs > laterMs) continue;
    let uncoveredMs = Math.min(laterMs, nowMs - failedMs) - timeMs - snapshotIntervalMs;
    for (const { from, to } of coverage)
      uncoveredMs -= Math.max(0, Math.min(to.timeMs, laterMs) - Math.max(from.timeMs, timeMs));
    startMs -= Math.max(0, uncoveredMs);
    laterMs = timeMs;
  }
  return startMs;
}
