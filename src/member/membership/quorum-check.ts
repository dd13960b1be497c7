/**
 * Decides whether the voters could still commit after a membership change.
 *
 * etcd counts connections, because a member of etcd that cannot store entries exits. Ours may stay connected: under
 * repair, with a full or stalled disk, or between two snapshots that fail. So every member is asked, and the same rule
 * judges each answer, whether it comes from a voter, from the learner to be promoted, or from the asking member itself.
 */
import type { MemberId } from '../../base/ids.js';
import { quorumOf } from '../../cluster/readiness.js';
import { canCommit, type Survey } from '../repair/survey.js';

export interface QuorumInputs {
  readonly votersBefore: readonly MemberId[];
  /** It includes the member to be added, which is not running yet, or the learner to be promoted. */
  readonly votersAfter: readonly MemberId[];
  readonly promoted: MemberId | undefined;
  readonly leader: MemberId;
  /** What the connected members have just said about themselves. It has no other member. */
  readonly survey: Survey;
}

/** The members because of which the change must be refused. Voters that are not connected are left to etcd's checks. */
export function blockingMembers({ votersBefore, votersAfter, promoted, leader, survey }: QuorumInputs): MemberId[] {
  const hasSpace = (id: MemberId) => canCommit(survey, id, leader) && survey.get(id)?.isFull !== true;
  const haveQuorum = (voters: readonly MemberId[], isHealthy: (id: MemberId) => boolean) =>
    voters.filter(isHealthy).length >= quorumOf(voters.length);
  // If the quorum needs a full voter already, changing the members may be the way out.
  const needsFullVoter = !haveQuorum(votersBefore, hasSpace);
  const isHealthy = (id: MemberId) =>
    needsFullVoter && id !== promoted ? canCommit(survey, id, leader) : hasSpace(id);
  if (haveQuorum(votersAfter, isHealthy)) return [];
  return votersAfter.filter((id) => (survey.has(id) || id === promoted) && !isHealthy(id));
}
