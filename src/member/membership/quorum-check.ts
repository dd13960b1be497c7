/**
 * Decides whether the voters could still commit after a membership change.
 *
 * etcd only counts connections, because its members exit if they cannot store entries. Ours may stay connected: under
 * repair, with a full or stalled disk, or between two snapshots that fail. So every member is surveyed, and the same
 * rule checks the voters, the learner to be promoted, and this member.
 */
import type { MemberId } from '../../base/ids.js';
import { quorumOf } from '../../cluster/readiness.js';
import { canCommit, type Survey } from '../peers/survey.js';

export interface QuorumInputs {
  readonly votersBefore: readonly MemberId[];
  /** Includes the member to be added, which is not running yet, or the learner to be promoted. */
  readonly votersAfter: readonly MemberId[];
  readonly promoted: MemberId | undefined;
  readonly leader: MemberId;
  /** The state that the connected members have just reported. Disconnected members are absent. */
  readonly survey: Survey;
}

/** Returns the unhealthy members that make the change unsafe. Disconnected voters are left to etcd's checks. */
export function blockingMembers({ votersBefore, votersAfter, promoted, leader, survey }: QuorumInputs): MemberId[] {
  const hasSpace = (id: MemberId) => canCommit(survey, id, leader) && survey.get(id)?.isFull !== true;
  const haveQuorum = (voters: readonly MemberId[], isHealthy: (id: MemberId) => boolean) =>
    voters.filter(isHealthy).length >= quorumOf(voters.length);
  // Tolerate full voters if the quorum already depends on one, because this change may be the fix.
  const needsFullVoter = !haveQuorum(votersBefore, hasSpace);
  const isHealthy = (id: MemberId) =>
    needsFullVoter && id !== promoted ? canCommit(survey, id, leader) : hasSpace(id);
  if (haveQuorum(votersAfter, isHealthy)) return [];
  const mayBlock = (id: MemberId) => survey.has(id) || id === promoted;
  return votersAfter.filter((id) => mayBlock(id) && !isHealthy(id));
}
