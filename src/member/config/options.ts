/** The configuration of a member, fixed at its start. */

import type { ClusterId, MemberId } from '../../base/ids.js';
import { cacheSizesMax } from '../../base/memory-plan.js';
import { sliceCost } from '../../base/tasks/work.js';
import type { AutoCompaction } from '../../mvcc/auto-compaction.js';

export interface MemberOptions {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** Shortens the first election timeout after startup, in a multi-member cluster. */
  readonly initialElectionTickAdvance: boolean;
  /** A leader transfers leadership to a voter whose priority is higher. */
  readonly leaderPriority: number;
  /** How long the preferred voter must stay healthy. Other delays in `preference.ts` are multiples of this. */
  readonly handOverWaitMs: number;
  readonly maxRequestBytes: number;
  /** Logs a warning if an entry takes longer than this to apply. */
  readonly warningApplyMs: number;
  readonly learnersMax: number;
  /** `--replica`: while this member is a learner, it serves clients as a follower does, and never asks for its promotion. */
  readonly readReplica: boolean;
  /** Rejects membership changes that would cost the cluster its quorum. */
  readonly strictReconfigCheck: boolean;
  /** Interval at which a leader checks whether a downgrade is complete; 0 for never. */
  readonly downgradeCheckMs: number;
  /** Cost limit per turn for applying entries, and for transactions that only read. See `base/tasks/work.ts`. */
  readonly sliceCost: number;
  /** A simple token expires when it has not been used for this long. */
  readonly tokenLifetimeMs: number;
  /** `--client-cert-auth`: without a token, the common name of a verified client certificate is the user. */
  readonly usersByCertificate: boolean;
  /** `Infinity` for no quota. */
  readonly quotaBytes: number;
  readonly snapshotCount: number;
  /** Entries before a snapshot that are retained for followers that lag. A member without followers keeps none. */
  readonly catchUpEntries: number;
  /** Takes a snapshot early when the in-memory log reaches this size. Up to half of it is retained afterwards. */
  readonly logBytesMax: number;
  /** Scales the limits of request buffers. Below 1 if memory is short. */
  readonly bufferScale: number;
  /** The memory of the process, which `memory-plan.ts` divides. `Infinity` for no limit. */
  readonly memoryLimitBytes: number;
  /** Applied values are committed in the background at this interval, or after this many entries. */
  readonly commitIntervalMs: number;
  readonly commitEntries: number;
  /** The maximum fraction of time spent in commits, which compete with the WAL. The interval grows to meet it. */
  readonly commitShareMax: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepMs: number;
  readonly autoCompaction: AutoCompaction | undefined;
  /** Gate FastLeaseKeepAlive: a known lease is renewed without first applying all committed entries. */
  readonly fastLeaseKeepAlive: boolean;
  /** Gate LeaseCheckpoint: interval at which the remaining time of each lease is recorded; 0 for never. */
  readonly leaseCheckpointMs: number;
  /** Gate LeaseCheckpointPersist: the remaining time of leases is stored on disk, whatever the cluster's version. */
  readonly leaseCheckpointPersist: boolean;
  /** Interval at which a leader compares the newest history of all members; 0 for never. */
  readonly corruptCheckMs: number;
  /** Gate CompactHashCheck: interval at which a leader compares the hashes of compactions; 0 for never. */
  readonly compactHashCheckMs: number;
  /** Interval at which each member compares its hashes with the others', to repair itself; 0 for never. */
  readonly hashCheckMs: number;
  /** The pause between two passes of the scrub over all files; 0 for no scrub. */
  readonly scrubIntervalMs: number;
  /** Gate StopGRPCServiceOnDefrag: the health service reports "not serving" during a defragmentation. */
  readonly stopServingOnDefrag: boolean;
  /** Keeps the keys in a plain list. A fallback for a member that crashes on a bug in the usual key index. */
  readonly plainIndex: boolean;
  /** `--auto-repair`: a damaged member rebuilds itself from its peers. */
  readonly autoRepair: boolean;
  /** `--enable-v2`: serves etcd's v2 API. */
  readonly servesV2: boolean;
  /** Committed requests to skip instead of applying. See `entry-ref.ts`. */
  readonly skippedEntries: readonly string[];
}

/** The time limit of a request: 5 s for queues and disks, plus two election timeouts. */
export const requestTimeoutMsOf = (electionMs: number): number => 5000 + 2 * electionMs;

/** etcd's defaults for the options of `ServerOptions` that concern clients' requests. */
export const requestDefaults = {
  maxTxnOps: 128,
  progressNotifyMs: 600_000,
  warningUnaryMs: 300,
};

/** etcd's defaults, for all options except the member's identity. */
export const memberDefaults = {
  heartbeatMs: 100,
  electionMs: 1000,
  preVote: true,
  initialElectionTickAdvance: true,
  leaderPriority: 0,
  handOverWaitMs: 30_000,
  maxRequestBytes: 1_572_864,
  warningApplyMs: 100,
  learnersMax: 1,
  readReplica: false,
  strictReconfigCheck: true,
  downgradeCheckMs: 5000,
  sliceCost,
  tokenLifetimeMs: 300_000,
  usersByCertificate: false,
  quotaBytes: 2 * 1024 ** 3,
  snapshotCount: 10_000,
  catchUpEntries: 5000,
  logBytesMax: cacheSizesMax.logBytes,
  bufferScale: 1,
  memoryLimitBytes: Number.POSITIVE_INFINITY,
  commitIntervalMs: 100,
  commitEntries: 10_000,
  commitShareMax: 0.01,
  compactionBatchLimit: 1000,
  compactionSleepMs: 10,
  autoCompaction: undefined,
  fastLeaseKeepAlive: true,
  leaseCheckpointMs: 0,
  leaseCheckpointPersist: false,
  corruptCheckMs: 0,
  compactHashCheckMs: 0,
  hashCheckMs: 60_000,
  scrubIntervalMs: 3_600_000,
  stopServingOnDefrag: false,
  plainIndex: false,
  autoRepair: true,
  servesV2: false,
  skippedEntries: [],
} as const satisfies Partial<MemberOptions>;

/** A disk has stalled when a write has taken this many election timeouts. */
export const stallElectionTimeouts = 2;

/** Validates `--replica`. No peer checks a replica and it raises no alarm, so it must detect and repair wrong data. */
export function* replicaOptionErrors(
  options: Pick<MemberOptions, 'readReplica' | 'autoRepair' | 'hashCheckMs'>,
): Generator<string, undefined> {
  if (!options.readReplica) return;
  const reason = 'because a replica with wrong data would go on serving it';
  if (!options.autoRepair) yield `--replica cannot be used with --auto-repair=false, ${reason}`;
  if (options.hashCheckMs <= 0) yield `--replica cannot be used with --hash-check-interval=0, ${reason}`;
}
