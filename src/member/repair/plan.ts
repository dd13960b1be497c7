/**
 * Decides what a damaged member does, from what its peers have answered.
 *
 * No choice here can make the cluster unsafe; abstaining takes care of that. The choices protect the files: none is
 * touched before somebody is there who can replace it. A silent peer never counts as an answer.
 */
import type { MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { PeerState } from './survey.js';

export interface Situation {
  readonly own: MemberId;
  readonly members: readonly Member[];
  readonly states: ReadonlyMap<MemberId, PeerState>;
  /** The index of the snapshot at which the member's log begins. Undefined if the log is damaged. */
  readonly logStart: number | undefined;
  /** False if applying the same entries again may give the same wrong result. */
  readonly mayReplay: boolean;
}

export type Plan =
  /** Gets the database of one of these peers, and keeps the log. */
  | { readonly kind: 'fetch'; readonly sources: readonly MemberId[] }
  /** Applies its log again from the first entry. */
  | { readonly kind: 'replay' }
  /** Begins with an empty log, and abstains until a leader has filled it. */
  | { readonly kind: 'startOver' }
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'refuse'; readonly why: string };

export function planRepair({ own, members, states, logStart, mayReplay }: Situation): Plan {
  const others = members.filter(({ id }) => id !== own);
  const voters = members.filter(({ isLearner }) => !isLearner);
  const quorum = Math.floor(voters.length / 2) + 1;
  const stateOf = (id: MemberId): PeerState =>
    id === own ? { kind: 'damaged', hasLog: logStart !== undefined } : (states.get(id) ?? { kind: 'silent' });
  const countVoters = (holds: (state: PeerState, id: MemberId) => boolean) =>
    voters.filter(({ id }) => holds(stateOf(id), id)).length;
  const anyOther = (...kinds: PeerState['kind'][]) => others.some(({ id }) => kinds.includes(stateOf(id).kind));
  const ofVoters = (count: number) => `${count} of ${voters.length} voting members`;

  // Damage on most members at once suggests a common cause, which may have reached the rest too.
  const damaged = countVoters(({ kind }) => kind === 'damaged');
  if (damaged >= quorum) return { kind: 'refuse', why: `damage on a majority: ${ofVoters(damaged)}` };

  if (logStart !== undefined) {
    const sources = sourcesAmong(others, stateOf, Math.max(logStart, 1));
    if (sources.length > 0) return { kind: 'fetch', sources };
    if (anyOther('intact', 'repairing')) return { kind: 'wait', why: 'waiting for another member to catch up' };
    if (!anyOther('etcd')) return { kind: 'wait', why: 'waiting for another member to answer' };
    if (logStart === 0 && mayReplay) return { kind: 'replay' };
  }

  const lost = countVoters((state, id) => id === own || lacksEntries(state));
  if (voters.length - lost < quorum)
    return { kind: 'refuse', why: `no leader can be elected without ${ofVoters(lost)}, whose data is damaged` };
  const running = countVoters(({ kind }) => kind === 'intact' || kind === 'etcd');
  if (running >= quorum) return { kind: 'startOver' };
  return { kind: 'wait', why: `waiting for ${quorum} other voting members to answer, and has heard from ${running}` };
}

const lacksEntries = (state: PeerState): boolean =>
  state.kind === 'abstaining' || (state.kind === 'damaged' && !state.hasLog);

/** The leader is spared if a follower can do it. */
function sourcesAmong(others: readonly Member[], stateOf: (id: MemberId) => PeerState, applied: number): MemberId[] {
  const able = others.flatMap(({ id }) => {
    const state = stateOf(id);
    return state.kind === 'intact' && state.applied >= applied ? [{ id, ...state }] : [];
  });
  return able.sort((a, b) => Number(a.isLeader) - Number(b.isLeader)).map(({ id }) => id);
}
