/**
 * Decides what no restore within the retention needs: everything before the newest snapshot that is older than that.
 *
 *     S-------S-------S-------S-------S--->
 *     deleted | kept    ^ now - retention
 */
import { skewMs } from '../coverage.js';
import type { StoredFile } from '../format/names.js';

export interface RetentionPeriod {
  readonly keepFromMs: number;
  readonly nowMs: number;
}

/** The oldest snapshot to keep, or undefined to delete nothing. `snapshots` are those of one cluster, chain after chain. */
export function retentionBase(
  snapshots: readonly StoredFile[],
  { keepFromMs, nowMs }: RetentionPeriod,
): StoredFile | undefined {
  let base: StoredFile | undefined;
  for (const snapshot of snapshots) {
    if (snapshot.timeMs <= keepFromMs) base = snapshot;
    // A later snapshot that looks older was dated by a wrong clock. So was one from the future, which stops nothing.
    else if (snapshot.timeMs <= nowMs + skewMs) break;
  }
  return base;
}
