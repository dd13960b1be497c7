/**
 * The results of the rules. Most findings name a template in `advice.ts` and hold its values. The others carry details
 * that callers act on, and have their templates in `detailed-advice.ts`.
 */
import type { AdviceKind, Values } from './advice.js';
import type { Database, MemberState, Members } from './state.js';

/** `broken`: something does not work now. `risky`: it works, but not for long, or not after the next failure. */
export type Level = 'broken' | 'risky';

type OfMember = { readonly member: MemberState };
type Quorum = { readonly up: number; readonly voters: number; readonly needed: number };

/** The fields of each kind of detailed finding. */
export interface Details {
  splitClusters: { readonly clusters: readonly Members[] };
  otherCluster: OfMember;
  noQuorum: Quorum;
  noSpare: Quorum;
  neverStarted: OfMember;
  notServing: OfMember;
  handshakeFails: OfMember;
  slowLogin: OfMember;
  silent: OfMember & { readonly hasQuorum: boolean };
  noLeader: { readonly members: Members };
  /** The members in `wrong` have different data from the majority, `right`. */
  otherData: { readonly right: Members; readonly wrong: Members };
  /** The members' data differs, and no group is a majority. */
  splitData: { readonly groups: readonly Members[] };
  notCompared: { readonly members: Members; readonly fault: string };
  /** A CORRUPT alarm. `member` is undefined if the member with this ID has been removed. */
  corrupt: { readonly id: string; readonly member: MemberState | undefined };
  /**
   * `isLiveData`: the history is compacted, and live data still fills the quota. `hasRoom`: the history is compacted
   * and every member has space again, so only the alarm remains.
   */
  noSpace: { readonly name: string; readonly revision: number; readonly isLiveData: boolean; readonly hasRoom?: true };
  nearlyFull: OfMember & Database & { readonly revision: number };
  filling: OfMember & Database & { readonly revision: number; readonly seconds: number };
  lagging: OfMember;
  slowAnswer: OfMember;
  slowDisk: { readonly members: Members; readonly syncMs: number };
  stuckDisk: OfMember;
}

export type DetailedFinding<Kind extends keyof Details = keyof Details> = {
  [Each in Kind]: { readonly kind: Each; readonly level: Level } & Details[Each];
}[Kind];

export interface SimpleFinding {
  readonly kind: AdviceKind;
  readonly level: Level;
  readonly values: Values;
}

export type Finding = (DetailedFinding | SimpleFinding) & {
  /** The cluster cannot commit, so the advice must not include commands that write. */
  readonly lacksQuorum?: true;
};

export const isSimple = (finding: Finding): finding is SimpleFinding => 'values' in finding;
export const risky = (kind: AdviceKind, values: Values = {}): SimpleFinding => ({ kind, level: 'risky', values });
export const broken = (kind: AdviceKind, values: Values): SimpleFinding => ({ kind, level: 'broken', values });
