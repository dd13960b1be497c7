/**
 * Decides what no restore within the retention needs: everything before the newest snapshot that is older than that.
 *
 *     S-------S-------S-------S-------S--->
 *     deleted | kept    ^ now - retention
 */
import { type Span, skewMs } from '../coverage.js';
import type { StoredFile } from '../format/names.js';

export interface RetentionPeriod {
  readonly keepFromMs: number;
  readonly nowMs: number;
  /** For how long the member has been trying to upload. That time has no coverage, but has certainly passed. */
  readonly failedMs?: number;
  readonly snapshotIntervalMs: number;
  /** Of the current chain. */
  readonly coverage: readonly Span[];
}

/** The oldest snapshot to keep, or undefined to delete nothing. `snapshots` are those of one cluster, chain after chain. */
export function retentionBase(snapshots: readonly StoredFile[], period: RetentionPeriod): StoredFile | undefined {
  const { nowMs } = period;
  const keepFromMs = extendedStart(snapshots, period);
  let base: StoredFile | undefined;
  for (const snapshot of snapshots) {
    if (snapshot.timeMs <= keepFromMs) base = snapshot;
    // A later snapshot that looks older was dated by a wrong clock. So was one from the future, which stops nothing.
    else if (snapshot.timeMs <= nowMs + skewMs) break;
  }
  return base;
}

/**
 * Time without coverage or snapshots does not count. Either the cluster was down, or it has started with a clock that is
 * ahead, and neither should cost it its older backups.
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
