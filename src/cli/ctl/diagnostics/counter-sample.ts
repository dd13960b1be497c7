/** Counters in a member's metrics that mean something when they are read twice. Both kinds of servers have them. */
import { thresholds } from '../../../diagnosis/thresholds.js';
import { type SamplesOf, totalOf } from '../../../diagnosis/vitals.js';

export interface CounterSample {
  /** Writes to the log since the member started, and how long they took together. */
  readonly syncs: number;
  readonly syncSeconds: number;
  /** Writes of clients that are not committed yet. */
  readonly waiting: number;
  /** Syncs that may have been slow. The histogram's buckets are too coarse to be sure. */
  readonly slowSyncs?: number;
  readonly leaderChanges?: number;
  readonly failedWrites?: number;
}

const sync = 'etcd_disk_wal_fsync_duration_seconds';

export function counterSampleOf(samplesOf: SamplesOf): CounterSample {
  const count = (metric: string) => totalOf(samplesOf(metric)) ?? 0;
  const syncs = count(`${sync}_count`);
  const quick = samplesOf(`${sync}_bucket`).filter(([{ le }]) => Number(le) * 1000 <= thresholds.syncMs);
  return {
    syncs,
    syncSeconds: count(`${sync}_sum`),
    waiting: count('etcd_server_proposals_pending'),
    slowSyncs: syncs - Math.max(0, ...quick.map(([, below]) => below)),
    leaderChanges: count('etcd_server_leader_changes_seen_total'),
    failedWrites: count('etcd_server_proposals_failed_total'),
  };
}

/** How long the writes to the log took between two readings. Undefined if there was none. */
export function syncMsOf(now: CounterSample | undefined, before: CounterSample | undefined): number | undefined {
  if (now === undefined || before === undefined || now.syncs <= before.syncs) return undefined;
  return ((now.syncSeconds - before.syncSeconds) * 1000) / (now.syncs - before.syncs);
}

export const stuckWritesOf = (now: CounterSample | undefined, before: CounterSample | undefined): number =>
  now !== undefined && now.syncs === before?.syncs && before.waiting > 0 ? now.waiting : 0;
