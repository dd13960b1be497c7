/** The JSON types of the `/quorate/` endpoints, shared by the server and the dashboard in `ui/`. */

import type { BackupContents } from '../../base/metrics/backup-counters.js';
import type { QuotaRow } from '../../diagnosis/quotas.js';
import type { RepairProgress } from '../../diagnosis/repair.js';
import type { Vitals } from '../../diagnosis/vitals.js';

/** What a member records each second. Rates are per second, times in milliseconds. */
export const metricNames = [
  'writes',
  'writeP50',
  'writeP99',
  'reads',
  'readP50',
  'readP99',
  'syncP50',
  'syncP99',
  // The time from the leader receiving a write until a quorum has persisted it. Only the leader records it.
  'commitP50',
  'commitP99',
  'events',
  'failures',
  'sizeBytes',
  'revision',
  'compacted',
  'term',
  // The term, while this member knows a leader.
  'leaderTerm',
  // 1 while this member is the leader.
  'leads',
] as const;
export type MetricName = (typeof metricNames)[number];

/** Seconds per row in the series for the last hour and the last day. Each series has 600 rows. */
export const longPeriods = [6, 144] as const;

/** One metric's values, oldest first. A value is null if nothing was measured. */
export type Row = readonly (number | null)[];
/** A time series per metric. `last` is the time of the newest value, in periods (such as seconds) since 1970. */
export type Series<Name extends string> = { readonly last: number } & Readonly<Record<Name, Row>>;

export type Follower = {
  readonly id: string;
  /** The follower's last matching log index. Null until it has responded to this leader. */
  readonly match: number | null;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  /** Whether the follower is connected to the leader. */
  readonly isActive: boolean;
  readonly answerP50: number | null;
  readonly answerP99: number | null;
};

export type View = {
  readonly program: string;
  readonly leader: string | null;
  readonly term: number;
  readonly committed: number;
  readonly applied: number;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly watchers: number;
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  readonly quotaBytes: number | null;
  /** The older etcd version, such as `3.5`, that members can still be rolled back to. */
  readonly keptVersion?: string;
  /** The target version of a downgrade in progress. */
  readonly downgradeTo?: string;
  /** Selected metrics. Earlier releases do not report them. */
  readonly vitals?: Vitals;
  /** Set while the member catches up after a repair. */
  readonly repair?: RepairProgress | undefined;
  /** The process's recent CPU use, in cores. Null on the first request. */
  readonly cpuCores?: number | null;
  /** The replication progress of each follower. Only the leader reports it. */
  readonly followers: readonly Follower[];
  readonly seconds: Series<MetricName>;
  readonly minutes: Series<'sizeBytes' | 'revision'>;
  /** The downsampled series, with `period` seconds per row. Present only if requested. */
  readonly long?: Series<MetricName>;
};

export type Member = {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** `withoutMetrics` means that the member runs Go etcd, which does not report these metrics. */
  readonly state: 'answers' | 'silent' | 'withoutMetrics';
  /** Whether the peer connection is up. If so, a silent member may just be busy. */
  readonly isConnected: boolean;
  /** Set if the member is silent because it is rebuilding its data. */
  readonly repair?: RepairProgress;
  readonly view: View | null;
};

/** A slow request. Its wording matches etcd's "trace" log line. */
export type SlowRequest = {
  readonly client?: string;
  /** Unix time in milliseconds. */
  readonly endedMs: number;
  readonly operation: string;
  readonly details: readonly (readonly [name: string, value: string])[];
  readonly tookMs: number;
  readonly steps: readonly (readonly [name: string, tookMs: number])[];
};

/** A member's option and its source: a flag, an environment variable, a file or the default. */
export type Setting = {
  readonly flag: string;
  readonly value: string;
  readonly origin: string;
  readonly about: string;
  /** Set if the value was changed while the member ran. Null means that the change has no time limit. */
  readonly remainingMs?: number | null;
};

/** What a request to `/quorate/configuration/changes` does to one setting. */
export type SettingEffect = {
  /** A flag, or a limited client such as `user:billing`. */
  readonly name: string;
  /** These three are descriptions, such as `debug` or `1000 revisions`. `atStart` applies again when a change ends. */
  readonly from: string;
  readonly to: string;
  readonly atStart: string;
  /** The flags, or for a client the quota rule, with the same effect. */
  readonly permanent: string;
  /** Such as `from 1h to 5m`, if the member will compact history that it would have kept. Otherwise empty. */
  readonly shortening: string;
  /** The change ends before it can cause a compaction. */
  readonly endsTooSoon: boolean;
  /** For a client: whether this member has seen it. */
  readonly isSeen?: boolean;
};

/** One member's view of the continuous backup. `BackupCounters` describes the fields. */
export type BackupReport = {
  readonly place: string;
  readonly chain: string;
  readonly isActive: boolean;
  readonly savedMs: number;
  /** The last log entry that this cluster is known to have saved. */
  readonly savedIndex: number;
  readonly contents: BackupContents | null;
  readonly error: string;
  readonly lastFailure: { readonly error: string; readonly timeMs: number } | null;
  readonly uploadFailures: number;
  readonly wantedIndex: number;
  readonly differingFlags: readonly string[];
};

/**
 * The response of `/quorate/slow`, `/quorate/backups` and `/quorate/configuration`. `told` is each member's report, or
 * null if it sent none.
 */
export type MemberReports<T> = {
  readonly members: readonly (Omit<Member, 'view'> & { readonly told: readonly T[] | null })[];
};

/** Hashes of the members' data at one revision, by member. */
export type HashComparison = { readonly revision: number; readonly hashes: Readonly<Record<string, number>> };

/** The caller's identity and how it authenticated. */
export type Access = {
  /** Empty if authentication is disabled. */
  readonly user: string;
  /** Always true if authentication is disabled. */
  readonly isRoot: boolean;
  /** `local` means that only this member has checked the password, so the token gives no access to keys. */
  readonly login: 'none' | 'token' | 'certificate' | 'local';
  /** The sorted, disjoint key ranges that the caller may read, in base64. Only the last may have no end. */
  readonly readable: readonly { readonly start: string; readonly end: string | null }[];
  /** Whether clients must present a certificate. */
  readonly needsCertificate: boolean;
  /** False if this port serves only HTTP, in which case `quoratectl` needs a different port. */
  readonly servesGrpc: boolean;
};

/** What a member that cannot serve yet waits for. Anyone may read it, so it names no member. */
export type Startup =
  | { readonly waitsFor: 'data' | 'election' | 'leader' }
  /** `reached` counts the voters that it is connected to, and itself if it votes. */
  | { readonly waitsFor: 'quorum'; readonly reached: number; readonly quorum: number; readonly voters: number };

/** `/ui/settings.json` */
export type PageSettings = { readonly canChange: boolean; readonly startup?: Startup | undefined };

export type Cluster = {
  readonly access: Access;
  readonly clusterId: string;
  readonly seenFrom: string;
  readonly hasUsers: boolean;
  readonly alarms: readonly { readonly member: string; readonly alarm: string }[];
  readonly members: readonly Member[];
  /** Null before the first comparison. */
  readonly compared: HashComparison | null;
};

/** A put, or a deletion if `version` is 0. */
export type KeyChange = {
  readonly revision: number;
  readonly version: number;
  readonly storedBytes?: number;
  readonly lease?: string;
};

/** The response of `/quorate/history`. If older changes exist, `next` is the revision to continue from. */
export type KeyHistory = { readonly compacted: number; readonly changes: readonly KeyChange[]; readonly next?: number };

/** The response of `/quorate/locks`. */
export type Locks = {
  readonly locks: readonly string[];
  readonly queues: readonly string[];
  readonly services: readonly string[];
  readonly isAll: boolean;
};

/** The client that last granted or renewed a lease through one member. */
export type LeaseClient = {
  readonly lease: string;
  /** Such as `user:billing`, `cert:kube-apiserver` or `ip:10.0.0.7`. */
  readonly client: string;
  readonly address: string;
  readonly agoMs: number;
};

/** An entry of `/quorate/events`. `about` is a member, an alarm or a revision. */
export type ClusterEvent = {
  readonly second: number;
  readonly kind: 'leads' | 'leaderless' | 'added' | 'votes' | 'removed' | 'alarm' | 'disarmed' | 'compacted';
  readonly about: string;
};

/** Sizes count keys and values as stored. Old revisions include deletions. */
export type Sizes = {
  readonly keys: number;
  readonly liveBytes: number;
  readonly oldRevisions: number;
  readonly historyBytes: number;
};

/** `/quorate/du`. `others` is the sum of the prefixes beyond the limit. */
export type DiskUsage = {
  readonly prefixes: readonly (Sizes & { readonly prefix: string; readonly prefixBase64: string })[];
  readonly others: Sizes;
  readonly total: Sizes;
  /** The fullest quotas of the prefixes that the caller may fully read. Missing without `--quotas-file`. */
  readonly quotas?: readonly QuotaRow[];
};
