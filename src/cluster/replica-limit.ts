/**
 * Whether a cluster can accept another learner or read replica, and which limit a new member needs.
 *
 * Each member checks `--max-learners` when it applies an addition, so members with different limits can end up with
 * different memberships. The limit must exceed the number of replicas, so that a voter can still be replaced.
 */
import type { Member } from './member.js';

/** The number of replicas that is tested and documented. */
export const replicasMax = 5;

export interface MemberLimit extends Pick<Member, 'name' | 'peerUrls' | 'clientUrls' | 'isLearner'> {
  /** Undefined if the member does not respond, or does not report its limit, like etcd. */
  readonly learnersMax: number | undefined;
}

type Limits = readonly MemberLimit[];

const learnerCount = (members: Limits): number => members.filter(({ isLearner }) => isLearner).length;
const nameOf = ({ name, peerUrls }: MemberLimit): string => name || peerUrls.join(', ');
/** True if a started member's limit is unknown. An unstarted member checks its own limit at startup. */
const hasUnknownLimit = ({ learnersMax, clientUrls }: MemberLimit): boolean =>
  learnersMax === undefined && clientUrls.length > 0;
const shortfall = (member: MemberLimit, needed: number): string[] =>
  (member.learnersMax ?? needed) < needed ? [`${nameOf(member)} has ${member.learnersMax}`] : [];
const limitError = (kind: string, needed: number, problems: readonly string[]): string | undefined =>
  problems.length === 0
    ? undefined
    : `another ${kind} needs --max-learners=${needed} or more on every member, but ${problems.join(', ')}`;

/** Returns an error text if another replica cannot be added. Every existing learner counts as a replica. */
export function checkReplicaLimit(members: Limits): string | undefined {
  const learners = learnerCount(members);
  if (learners >= replicasMax)
    return `the cluster has ${learners} learners, and at most ${replicasMax} replicas are supported`;
  const needed = learners + 2;
  const problems = members.flatMap((member) =>
    hasUnknownLimit(member) ? `${nameOf(member)} could not be asked` : shortfall(member, needed),
  );
  return limitError('replica', needed, problems);
}

/** Like `checkReplicaLimit`, for an ordinary learner. Allows unknown limits, so that a dead voter can be replaced. */
export function checkLearnerLimit(members: Limits): string | undefined {
  // With etcd's default everywhere, all members agree, and reject a second learner with etcd's error.
  if (members.every((member) => !hasUnknownLimit(member) && (member.learnersMax ?? 1) === 1)) return undefined;
  const needed = learnerCount(members) + 1;
  return limitError(
    'learner',
    needed,
    members.flatMap((member) => shortfall(member, needed)),
  );
}

/** Names the members whose limit an operator has to check. */
export const unknownLimitNames = (members: Limits): readonly string[] => members.filter(hasUnknownLimit).map(nameOf);

/** The highest reported limit, because a new member must accept the additions that any of the others would. */
export function limitForNewMember(members: readonly Partial<Pick<MemberLimit, 'learnersMax'>>[]): number | undefined {
  const limits = members.flatMap(({ learnersMax }) => learnersMax ?? []);
  return limits.length === 0 ? undefined : Math.max(...limits);
}
