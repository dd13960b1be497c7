/** How members tell each other about their repairs, at `/quorate/repair` on the peer port. */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { type JsonOut, parseJson } from '../../base/json.js';
import { type Member, memberJson, membersOfJson } from '../../cluster/member.js';
import type { WalMetadata } from '../../wire/wal/records.js';
import { getRequest, type PeerAnswer, type Peers } from '../peers.js';
import { countOf, fieldOf, type RepairStatus, repairOf } from './status.js';

export const repairPath = '/quorate/repair';

/** What a member says about itself. */
export interface RepairReport extends WalMetadata {
  readonly enabled: boolean;
  /** 0 while raft does not run. */
  readonly applied: number;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly members: readonly Member[];
  readonly repair: RepairStatus | undefined;
}

export function reportJson(report: RepairReport): JsonOut {
  const { memberId, clusterId, members, repair } = report;
  const ids = { memberId: idToHex(memberId), clusterId: idToHex(clusterId) };
  return { ...report, ...ids, members: members.map(memberJson), repair: repair ?? null };
}

/** What a peer can do for a damaged member. */
export type PeerState =
  | { readonly kind: 'silent' }
  /** It votes, and sends its database on request. */
  | { readonly kind: 'intact'; readonly applied: number; readonly isLeader: boolean }
  /** It votes, but only sends its data as a leader: etcd, or an older Quorate. */
  | { readonly kind: 'etcd' }
  /** Its own repair is under way. */
  | { readonly kind: 'repairing' }
  /** It abstains, and has no leader to catch up with. */
  | { readonly kind: 'abstaining' }
  /** It waits for help itself. */
  | { readonly kind: 'damaged'; readonly hasLog: boolean };

export interface Surveyed {
  readonly state: PeerState;
  /** The members as the peer knows them. Undefined if it may be far behind. */
  readonly members?: readonly Member[] | undefined;
}

const silent: Surveyed = { state: { kind: 'silent' } };

export interface SurveyParts {
  readonly peers: Pick<Peers, 'ask'>;
  readonly own: WalMetadata;
  readonly timeoutMs: number;
}

export function askPeer({ peers, own, timeoutMs }: SurveyParts, id: MemberId, done: (found: Surveyed) => void): void {
  peers.ask(id, getRequest(repairPath, timeoutMs), (answer) => {
    if (answer?.status !== 404) return done(surveyedOf(jsonOf(answer), { ...own, memberId: id }));
    peers.ask(id, getRequest('/members', timeoutMs), (listed) => {
      const members = membersOfJson(jsonOf(listed));
      // Another cluster may have taken over the address.
      const isOurs = [id, own.memberId].every((wanted) => members?.some((member) => member.id === wanted));
      done(isOurs ? { state: { kind: 'etcd' }, members } : silent);
    });
  });
}

const jsonOf = (answer: PeerAnswer | undefined): unknown =>
  answer?.status === 200 ? parseJson(text(answer.body)) : undefined;

function surveyedOf(json: unknown, { memberId, clusterId }: WalMetadata): Surveyed {
  if (fieldOf(json, 'memberId') !== idToHex(memberId) || fieldOf(json, 'clusterId') !== idToHex(clusterId))
    return silent;
  const { phase = 'done', votes = true } = repairOf(json) ?? {};
  if (phase === 'waiting') return { state: { kind: 'damaged', hasLog: votes } };
  if (phase === 'receiving' || phase === 'loading') return { state: { kind: 'repairing' } };
  if (!votes) return { state: { kind: fieldOf(json, 'hasLeader') === true ? 'repairing' : 'abstaining' } };
  return {
    state: { kind: 'intact', applied: countOf(json, 'applied'), isLeader: fieldOf(json, 'isLeader') === true },
    members: phase === 'done' ? membersOfJson(fieldOf(json, 'members')) : undefined,
  };
}
