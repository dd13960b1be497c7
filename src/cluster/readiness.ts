/**
 * Checks whether enough members would be started for a quorum after a change of voters (`--strict-reconfig-check`).
 *
 * A member counts as started once it has published its name.
 */
import type { MemberId } from '../base/ids.js';
import type { Member } from './member.js';

const voters = (members: readonly Member[]) => members.filter((member) => !member.isLearner);
const startedCount = (members: readonly Member[]) => members.filter((member) => member.name !== '').length;
export const quorumOf = (count: number) => Math.floor(count / 2) + 1;

export function readyToAddVoter(members: readonly Member[]): boolean {
  const current = voters(members);
  // A cluster of one may always grow, because that is how a cluster is restored.
  if (current.length === 1 && startedCount(current) === 1) return true;
  return startedCount(current) >= quorumOf(current.length + 1);
}

export function readyToRemoveVoter(members: readonly Member[], id: MemberId): boolean {
  const remaining = voters(members).filter((member) => member.id !== id);
  return startedCount(remaining) >= quorumOf(remaining.length);
}

/** The learner to be promoted counts as a started voter. */
export function readyToPromote(members: readonly Member[]): boolean {
  const current = voters(members);
  return startedCount(current) + 1 >= quorumOf(current.length + 1);
}
