/**
 * The input of the rules. Each program fills in what it can measure, and a rule is skipped if its metric is missing.
 */
import type { RepairProgress } from './repair.js';
import type { Vitals } from './vitals.js';

export interface MemberState {
  /** In hex. */
  readonly id: string;
  /** Its name, or its id if it has none yet. */
  readonly name: string;
  /** The name to use in commands. Set only if `name` is shortened for display. */
  readonly fullName?: string;
  readonly isLearner: boolean;
  readonly isStarted: boolean;
  readonly endpoint: string;
  /** As advertised. */
  readonly clientUrls?: readonly string[] | undefined;
  readonly peerUrls: readonly string[];
  readonly responds: boolean;
  /** Why the request to the member failed. Empty if the member simply did not respond. */
  readonly error?: string;
  /** The member runs, but did not verify our password in time. */
  readonly isLoginSlow?: boolean;
  /** Also set for a member that responds only on its peer port. */
  readonly clusterId?: string | undefined;
  readonly version?: string | undefined;
  readonly hasLeader?: boolean | undefined;
  readonly revision?: number | undefined;
  readonly database?: Database | undefined;
  /** Recent database sizes, sampled once a second, oldest first. */
  readonly recentSizes?: readonly (number | null)[];
  readonly behindEntries?: number | undefined;
  readonly receivesSnapshot?: boolean;
  readonly responseMs?: number;
  readonly followerAckMs?: number | undefined;
  /** The current latency of its WAL writes. */
  readonly syncMs?: number | undefined;
  /** The number of pending writes, if its disk has completed none since the previous poll. */
  readonly stuckWrites?: number | undefined;
  readonly repair?: RepairProgress | undefined;
  readonly vitals?: Vitals | undefined;
}

export interface Database {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** 0 if there is none, or if it is not known. */
  readonly quotaBytes: number;
}

export type Members = readonly MemberState[];

export interface ClusterState {
  /** Seconds since 1970. */
  readonly now: number;
  readonly members: Members;
  readonly alarms: readonly { readonly member: string; readonly alarm: string }[];
  /** Undefined if the members' data was not compared. */
  readonly data?: ComparedData | undefined;
  /** Both counts cover the last ten minutes, or the observed time if that is shorter. */
  readonly leaderChanges?: number;
  readonly failedWrites?: number;
  /** Whether authentication is enabled. Undefined if it was not checked. */
  readonly hasAuth?: boolean | undefined;
  readonly downgradeTo?: string | undefined;
  /** The etcd version that members can still roll back to. Set until the migration is finalized. */
  readonly keptVersion?: string | undefined;
  /** The expiry times of this program's own certificates, by flag. */
  readonly ownCertificates?: Readonly<Record<string, number>>;
}

export interface ComparedData {
  /** Member IDs, grouped by identical data. The largest group comes first. */
  readonly groups: readonly (readonly string[])[];
  readonly unknown: readonly { readonly member: string; readonly error: string }[];
}

export const namesOf = (members: readonly Pick<MemberState, 'name'>[]): string =>
  members.map(({ name }) => name).join(', ');
export const revisionOf = (members: Members): number => Math.max(0, ...members.map(({ revision = 0 }) => revision));
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;
