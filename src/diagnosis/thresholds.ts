/**
 * The thresholds at which `doctor`, `top` and the dashboard report a problem. `tools/alerts.js` generates the
 * Prometheus alerts from them, and `docs/how-to/monitoring.md` lists those that have no alert.
 */
const hour = 3600;
const day = 24 * hour;

export const thresholds = {
  /** Follower lag. The leader retains about this many entries, so a follower further behind needs a snapshot. */
  lagEntries: 5000,
  /** The size of the database, as a share of its quota. */
  quotaShare: 0.8,
  /** What a tenant uses, as a share of a limit in `--quotas-file`. */
  tenantShare: 0.8,
  /** Growth is reported if the quota would be reached within this time. */
  fullWithinSeconds: hour,
  /** The unused share of a database file. Small files are not worth defragmenting. */
  unusedShare: 0.5,
  unusedFileBytes: 100e6,
  /** Old revisions are normal, unless there are many and nobody has compacted for this long. */
  oldRevisions: 10_000,
  compactionSeconds: day,
  /** The latency of a WAL write. Slower writes delay heartbeats. */
  syncMs: 100,
  diskWaitSeconds: 2,
  /** The latency of a status request. */
  responseMs: 500,
  /** The latency of a follower's acknowledgment to the leader, which includes the network and its disk. */
  followerAckMs: 250,
  /** The utilization of a member's thread over the last few seconds. */
  threadShare: 0.9,
  /** The window in which leader changes and failed writes are counted. */
  recentSeconds: 600,
  leaderChanges: 3,
  failedWrites: 5,
  /** Free disk space is low if it is below both, because a tenth of a large disk is plenty. */
  diskFreeShare: 0.1,
  diskFreeBytes: 5 * 2 ** 30,
  /** Advice for a low disk mentions the database or the quarantined files if they take at least this share of it. */
  diskUserShare: 0.1,
  memoryShare: 0.9,
  /** Under memory pressure, leases are reported if they take at least this share of the state. */
  leaseShare: 0.33,
  watchShare: 0.8,
  heapShare: 0.85,
  descriptorShare: 0.7,
  /** Time left until a certificate expires. Under 30 days, which is when 90-day certificates are usually renewed. */
  certificateSeconds: 28 * day,
  /** Clock skew between members. It matches etcd's clock drift warning. */
  clockSeconds: 1,
  backupSeconds: 600,
  /** The age of the last verification, in multiples of `--backup-verify-interval`. It tolerates one failure. */
  verifyIntervals: 2,
} as const;

/** Thresholds that only the alerts use. */
export const alertThresholds = {
  /** Network round trip only. `followerAckMs` also includes the disk. */
  peerRoundTripMs: 100,
  loopDelayMs: 100,
  /** The share of its memory budget at which a member reports memory pressure. */
  stateShare: 0.8,
  certificateCriticalSeconds: 3 * day,
  scrubSeconds: day,
} as const;

/** The share of the memory budget that is usable without touching the reserve. */
export const unreservedShare = 0.9;
