/**
 * A cluster as the rules see it. Each program fills in what it can measure from where it stands, and a rule is silent
 * about a metric that is missing.
 */
import type { RepairProgress } from './repair.js';
import type { Vitals } from './vitals.js';

export interface MemberState {
  /** In hex. */
  readonly id: string;
  /** Its name, or its id if it has none yet. */
  readonly name: string;
  /** Set if `name` is shortened for display. Commands need this one. */
  readonly fullName?: string;
  readonly isLearner: boolean;
  readonly isStarted: boolean;
  readonly endpoint: string;
  /** As advertised. */
  readonly clientUrls?: readonly string[] | undefined;
  readonly peerUrls: readonly string[];
  readonly responds: boolean;
  /** Why it does not answer. Empty if it is silent. */
  readonly error?: string;
  /** It runs, but has not checked the password of the asking program in time. */
  readonly isLoginSlow?: boolean;
  /** Also known of a member that answers only other members. */
  readonly clusterId?: string | undefined;
  readonly version?: string | undefined;
  readonly hasLeader?: boolean | undefined;
  readonly revision?: number | undefined;
  readonly database?: Database | undefined;
  /** The size of the database in each of the last seconds, oldest first. */
  readonly recentSizes?: readonly (number | null)[];
  readonly behindEntries?: number | undefined;
  readonly receivesSnapshot?: boolean;
  readonly responseMs?: number;
  readonly followerAckMs?: number | undefined;
  /** What its writes to the log take at present. */
  readonly syncMs?: number | undefined;
  /** Writes that wait while its disk has completed none since the look before. */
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
  /** Undefined if nobody has compared it. */
  readonly data?: ComparedData | undefined;
  /** Both within the last ten minutes, or as much of them as was watched. */
  readonly leaderChanges?: number;
  readonly failedWrites?: number;
  /** Whether authentication is enabled. Undefined if nobody has asked. */
  readonly hasAuth?: boolean | undefined;
  readonly downgradeTo?: string | undefined;
  /** The version of an older etcd, while members can still go back to it. */
  readonly keptVersion?: string | undefined;
  /** When the certificates of the asking program expire, by the flag that names them. */
  readonly ownCertificates?: Readonly<Record<string, number>>;
}

export interface ComparedData {
  /** The ids of members with the same data are in one group. The largest comes first. */
  readonly groups: readonly (readonly string[])[];
  readonly unknown: readonly { readonly member: string; readonly fault: string }[];
}

export const namesOf = (members: readonly Pick<MemberState, 'name'>[]): string =>
  members.map(({ name }) => name).join(', ');
export const revisionOf = (members: Members): number => Math.max(0, ...members.map(({ revision = 0 }) => revision));
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;
