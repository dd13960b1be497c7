/** The JSON of `/quorate/cluster`: members write it, and the page in `/dashboard` reads it. */
import type { BackupContents } from '../../base/backup-counters.js';
import type { RepairProgress } from '../../diagnosis/repair.js';
import type { Vitals } from '../../diagnosis/vitals.js';

/** What a member records each second. Rates are per second, times in milliseconds. */
export const recorded = [
  'writes',
  'writeP50',
  'writeP99',
  'reads',
  'readP50',
  'readP99',
  'syncP50',
  'syncP99',
  // From a leader taking a write until a quorum has it on disk. Only leaders have it.
  'commitP50',
  'commitP99',
  'events',
  'failures',
  'sizeBytes',
  'revision',
  'compacted',
  'term',
  // 1 in the seconds in which this member led.
  'leads',
] as const;
export type MetricName = (typeof recorded)[number];

/** The seconds that a row stands for in the metrics of the last hour, and of the last day. Each has 600 rows. */
export const longPeriods = [6, 144] as const;

/** Oldest first. Null if nothing was measured. */
export type Row = readonly (number | null)[];
/** `last` is the number of the last period: seconds or minutes since 1970. */
export type Series<Name extends string> = { readonly last: number } & Readonly<Record<Name, Row>>;

export type Follower = {
  readonly id: string;
  /** The last entry that it has. Null if it has not answered this leader yet, which then cannot know. */
  readonly match: number | null;
  readonly state: 'probe' | 'replicate' | 'snapshot';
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
  /** The version of an older etcd, such as `3.5`, while members can still go back to it. */
  readonly keptVersion?: string;
  /** The version that a downgrade leads to, while there is one. */
  readonly downgradeTo?: string;
  /** Values from its metrics. Members of earlier releases tell none. */
  readonly vitals?: Vitals;
  /** While it catches up after a repair. */
  readonly repair?: RepairProgress | undefined;
  /** The CPU that its process used in the last seconds. Null at the first question. */
  readonly cpuCores?: number | null;
  /** Only a leader knows how far the others are. */
  readonly followers: readonly Follower[];
  readonly seconds: Series<MetricName>;
  readonly minutes: Series<'sizeBytes' | 'revision'>;
  /** Only if it was asked for: rows of `period` seconds. */
  readonly long?: Series<MetricName>;
};

export type Member = {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** `withoutMetrics`: it runs etcd, which reports none. */
  readonly state: 'answers' | 'silent' | 'withoutMetrics';
  /** A silent member that is connected may only be busy. */
  readonly isConnected: boolean;
  /** Of a member that is silent because it rebuilds its data. */
  readonly repair?: RepairProgress;
  readonly view: View | null;
};

/** What took long. Texts are those of etcd's log line "trace". */
export type SlowRequest = {
  readonly client?: string;
  /** Since 1970. */
  readonly endedMs: number;
  readonly operation: string;
  readonly details: readonly (readonly [name: string, value: string])[];
  readonly tookMs: number;
  readonly steps: readonly (readonly [name: string, tookMs: number])[];
};

/** An option of a member, and what set it: a flag, a variable, a file, or nothing. */
export type Setting = {
  readonly flag: string;
  readonly value: string;
  readonly origin: string;
  readonly about: string;
};

/** One member's view of the continuous backup. `BackupCounters` describes the fields. */
export type BackupReport = {
  readonly place: string;
  readonly chain: string;
  readonly isActive: boolean;
  readonly savedMs: number;
  readonly contents: BackupContents | null;
  readonly error: string;
  readonly lastFailure: { readonly error: string; readonly timeMs: number } | null;
  readonly uploadFailures: number;
  readonly wantedIndex: number;
  readonly differingFlags: readonly string[];
};

/** The answer of `/quorate/slow`, `/quorate/backups` and `/quorate/configuration`: null for members that have none. */
export type MemberReports<T> = {
  readonly members: readonly (Omit<Member, 'view'> & { readonly told: readonly T[] | null })[];
};

/** Hashes of the members' data at one revision, by member. */
export type Compared = { readonly revision: number; readonly hashes: Readonly<Record<string, number>> };

/** Who is asking, and how. */
export type Access = {
  /** Empty while there are no users. */
  readonly user: string;
  /** True for everybody while there are no users. */
  readonly isRoot: boolean;
  /** `local`: this member alone has checked the password, so the token opens no keys. */
  readonly login: 'none' | 'token' | 'certificate' | 'local';
  /** Whether clients must present a certificate. */
  readonly needsCertificate: boolean;
  /** False if this port serves only HTTP, so that commands need another. */
  readonly servesGrpc: boolean;
};

export type Cluster = {
  readonly access: Access;
  readonly clusterId: string;
  readonly seenFrom: string;
  readonly hasUsers: boolean;
  readonly alarms: readonly { readonly member: string; readonly alarm: string }[];
  readonly members: readonly Member[];
  /** Null before the first comparison. */
  readonly compared: Compared | null;
};

/** A put, or with the version 0 a deletion. */
export type KeyChange = {
  readonly revision: number;
  readonly version: number;
  readonly storedBytes?: number;
  readonly lease?: string;
};

/** `/quorate/history`. With `next`, there are older changes, up to that revision. */
export type KeyHistory = { readonly compacted: number; readonly changes: readonly KeyChange[]; readonly next?: number };

/** `/quorate/locks` */
export type Locks = { readonly locks: readonly string[]; readonly queues: readonly string[]; readonly isAll: boolean };

/** One of `/quorate/events`. `about` is a member, an alarm or a revision. */
export type ClusterEvent = {
  readonly second: number;
  readonly kind: 'leads' | 'leaderless' | 'added' | 'votes' | 'removed' | 'alarm' | 'disarmed' | 'compacted';
  readonly about: string;
};

/** Bytes are those of keys and values as they are stored. Old revisions include deletions. */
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
};
