/** Decides whether a member can be stopped without losing the quorum, and whether watches can be moved without harm. */
import type { ClientsSummary } from '../../../diagnosis/clients.js';
import { quorumOf } from '../../../diagnosis/state.js';
import { thresholds } from '../../../diagnosis/thresholds.js';

export interface CheckedMember {
  /** In hex. */
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  /** Undefined if it does not respond. `leader` is an ID in hex, or empty. */
  readonly status: { readonly leader: string; readonly term: number; readonly behindEntries: number } | undefined;
  /** Undefined for an etcd member, too. */
  readonly summary: Pick<ClientsSummary, 'isDrained' | 'problem' | 'unreached' | 'needingSnapshot'> | undefined;
}

/** The member that leads by its own account. One that was cut off may still claim an older term. */
const leaderAmong = (members: readonly CheckedMember[]): CheckedMember | undefined =>
  members
    .filter(({ id, status }) => status?.leader === id)
    .sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];

/**
 * Explains why a member does not keep up with `leader`, or returns undefined if it does.
 *
 * To know a leader is not enough. If the link between two followers is down and one of them takes over, the other goes
 * on naming the old leader for a while.
 */
function whyUnhealthy({ id, status, summary }: CheckedMember, leader: CheckedMember | undefined): string | undefined {
  if (status === undefined) return 'does not respond';
  if (summary?.problem) return summary.problem;
  if (leader === undefined || status.leader === '') return 'has no leader';
  const isCutOff = summary?.unreached.includes(leader.id) || leader.summary?.unreached.includes(id);
  if (status.leader !== leader.id || isCutOff) return `is not connected to the leader, ${leader.name}`;
  if (leader.summary?.needingSnapshot.includes(id)) return 'needs a snapshot';
  return status.behindEntries > thresholds.lagEntries ? `is ${status.behindEntries} entries behind` : undefined;
}

/** Returns why the member `memberId` must keep running, or undefined if the other voters are a healthy quorum. */
export function whyNeeded(memberId: string, all: readonly CheckedMember[]): string | undefined {
  if (all.some(({ id, isLearner }) => id === memberId && isLearner)) return undefined;
  const leader = leaderAmong(all);
  const voters = all.filter(({ id, isLearner }) => !isLearner && id !== memberId);
  const reasons = voters.flatMap((voter) => {
    // A drained voter still votes, but someone is about to stop it.
    const reason = whyUnhealthy(voter, leader) ?? (voter.summary?.isDrained ? 'is drained too' : undefined);
    return reason === undefined ? [] : `${voter.name} ${reason}`;
  });
  const [left, needed] = [voters.length - reasons.length, quorumOf(voters.length + 1)];
  if (left >= needed) return undefined;
  return [`the quorum is ${needed} of ${voters.length + 1} voters, and ${left} would be left`, ...reasons].join('; ');
}

/** Like `whyNeeded`, after a drain. That the others follow this member does not show that they reach each other. */
export const whyStillNeeded = (memberId: string, all: readonly CheckedMember[]): string | undefined =>
  whyNeeded(memberId, all) ??
  (leaderAmong(all)?.id === memberId ? 'it still leads, because no other voter could take over' : undefined);

/**
 * Returns why no watch may be moved now, or undefined. A client chooses its next member itself. At one that is cut off
 * or has stalled, its watch would get neither events nor an error.
 */
export function whyUnsafeToMove(all: readonly CheckedMember[]): string | undefined {
  const leader = leaderAmong(all);
  const reasons = all.flatMap((member) => {
    const reason = member.isLearner ? undefined : whyUnhealthy(member, leader);
    return reason === undefined ? [] : `${member.name} ${reason}`;
  });
  return reasons.length === 0 ? undefined : reasons.join('; ');
}
