/** Samples the counters from which rates are computed. Both etcd and Quorate export them. */
import { thresholds } from '../../../diagnosis/thresholds.js';
import { type SamplesOf, totalOf } from '../../../diagnosis/vitals.js';

export interface CounterSample {
  /** The number of WAL syncs since startup, and their total duration. */
  readonly syncs: number;
  readonly syncSeconds: number;
  /** The number of pending proposals. */
  readonly pending: number;
  /** An upper bound on the number of slow syncs, limited by the histogram's coarse buckets. */
  readonly slowSyncs?: number;
  readonly leaderChanges?: number;
  readonly failedWrites?: number;
}

const sync = 'etcd_disk_wal_fsync_duration_seconds';

export function counterSampleOf(samplesOf: SamplesOf): CounterSample {
  const count = (metric: string) => totalOf(samplesOf(metric)) ?? 0;
  const syncs = count(`${sync}_count`);
  const fastBuckets = samplesOf(`${sync}_bucket`).filter(([{ le }]) => Number(le) * 1000 <= thresholds.syncMs);
  return {
    syncs,
    syncSeconds: count(`${sync}_sum`),
    pending: count('etcd_server_proposals_pending'),
    slowSyncs: syncs - Math.max(0, ...fastBuckets.map(([, below]) => below)),
    leaderChanges: count('etcd_server_leader_changes_seen_total'),
    failedWrites: count('etcd_server_proposals_failed_total'),
  };
}

/** Returns the mean WAL sync time between two samples, or undefined if there was no sync. */
export function syncMsOf(now: CounterSample | undefined, before: CounterSample | undefined): number | undefined {
  if (now === undefined || before === undefined || now.syncs <= before.syncs) return undefined;
  return ((now.syncSeconds - before.syncSeconds) * 1000) / (now.syncs - before.syncs);
}

export const stuckWritesOf = (now: CounterSample | undefined, before: CounterSample | undefined): number =>
  now !== undefined && now.syncs === before?.syncs && before.pending > 0 ? now.pending : 0;
