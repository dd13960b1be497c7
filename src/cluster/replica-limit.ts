/**
 * Whether a cluster has room for another read replica.
 *
 * Each member checks `--max-learners` when it applies an addition, so members with different limits can end up with
 * different memberships. Every member needs the number of replicas plus one, which leaves room to replace a voter.
 */
import type { Member } from './member.js';

/** The number of replicas that is tested and documented. */
export const replicasMax = 5;

export interface MemberLimit extends Pick<Member, 'name' | 'peerUrls' | 'clientUrls' | 'isLearner'> {
  /** Undefined if the member does not answer, or does not say, as etcd and version 0.4.0 do not. */
  readonly learnersMax: number | undefined;
}

/** Explains why no replica may be added beside these members, or returns undefined. Every learner counts as one. */
export function replicaLimitFault(members: readonly MemberLimit[]): string | undefined {
  const learners = members.filter(({ isLearner }) => isLearner).length;
  if (learners >= replicasMax)
    return `the cluster has ${learners} learners, and at most ${replicasMax} replicas are supported`;
  const needed = learners + 2;
  const faults = members.flatMap((member) => {
    const { name, peerUrls, clientUrls, learnersMax } = member;
    const shown = name || peerUrls.join(', ');
    if (learnersMax !== undefined) return learnersMax < needed ? `${shown} has ${learnersMax}` : [];
    // A member that has never run refuses to start above its limit.
    return clientUrls.length > 0 ? `${shown} could not be asked` : [];
  });
  return faults.length === 0
    ? undefined
    : `another replica needs --max-learners=${needed} or more on every member, but ${faults.join(', ')}`;
}
