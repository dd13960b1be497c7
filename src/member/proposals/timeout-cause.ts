/** The reason why a proposal timed out, as far as this member can tell. Source: etcd `parseProposeCtxErr`. */
import { type MemberId, noMember } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { Peers } from '../ports/peers.js';

export interface TimeoutInputs {
  readonly localId: MemberId;
  readonly leader: MemberId;
  /** When this member last became the leader; `-Infinity` if it never has. */
  readonly electedMs: number;
  readonly electionMs: number;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'activeSinceMs'>;
}

export function timeoutCause(
  startedMs: number,
  inputs: TimeoutInputs,
): 'timeout' | 'timeoutLeaderFailure' | 'timeoutConnectionLost' {
  const { localId, leader, electedMs, electionMs } = inputs;
  // The previous leader may have lost the proposal.
  if (startedMs > electedMs - 2 * electionMs && startedMs < electedMs) return 'timeoutLeaderFailure';
  if (leader === noMember) return 'timeout';
  const isLost = leader === localId ? !reachesQuorum(startedMs, inputs) : !isConnected(leader, startedMs, inputs);
  return isLost ? 'timeoutConnectionLost' : 'timeout';
}

/** Whether a majority of all members has been connected since `sinceMs`. As in etcd, learners count too. */
export function reachesQuorum(sinceMs: number, inputs: Pick<TimeoutInputs, 'localId' | 'members' | 'peers'>): boolean {
  const all = inputs.members.list();
  const connected = all.filter(({ id }) => id === inputs.localId || isConnected(id, sinceMs, inputs)).length;
  return connected >= Math.floor(all.length / 2) + 1;
}

function isConnected(id: MemberId, sinceMs: number, { peers }: Pick<TimeoutInputs, 'peers'>): boolean {
  const activeMs = peers.activeSinceMs(id);
  return activeMs !== undefined && activeMs < sinceMs;
}
