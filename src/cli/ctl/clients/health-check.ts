/**
 * Decides whether a member can be stopped without losing the quorum, and whether watches can be moved without harm.
 *
 * Rule: a member is healthy only if it has just applied a new entry. Its status proves nothing, because a member with a
 * frozen disk or a broken link goes on reporting a leader and a current log until something is written.
 */
import type { ClientsSummary } from '../../../diagnosis/clients.js';
import { quorumOf } from '../../../diagnosis/state.js';

export interface ExaminedMember extends Pick<ClientsSummary, 'id' | 'isDrained' | 'unreached'> {
  readonly name: string;
  readonly isLearner: boolean;
  readonly responds: boolean;
  /** Why it is not healthy, such as `does not respond`. */
  readonly problem: string | undefined;
}

/**
 * Returns why no watch may be moved to these members, or undefined. A client chooses its next member itself. At one that
 * accepts it but is cut off or has stalled, its watch would get neither events nor an error. At a learner, it would end.
 */
export function whyUnsafeToMove(members: readonly ExaminedMember[]): string | undefined {
  const reasons = members.flatMap(({ name, responds, problem }) => (responds && problem ? `${name} ${problem}` : []));
  return reasons.length === 0
    ? undefined
    : `a watch could end up at a member that cannot serve it: ${reasons.join('; ')}`;
}

/** Returns why the member `memberId`, which may be a learner, must be neither drained nor stopped, or undefined. */
export function whyNeeded(memberId: string, members: readonly ExaminedMember[]): string | undefined {
  const others = members.filter(({ id }) => id !== memberId);
  const isVoter = members.some(({ id, isLearner }) => id === memberId && !isLearner);
  return (isVoter ? whyNoQuorum(others.filter(({ isLearner }) => !isLearner)) : undefined) ?? whyUnsafeToMove(others);
}

function whyNoQuorum(others: readonly ExaminedMember[]): string | undefined {
  // A drained voter still votes, but someone is about to stop it.
  const problemOf = ({ problem, isDrained }: ExaminedMember) => problem ?? (isDrained ? 'is drained too' : undefined);
  const left = others.filter((voter) => problemOf(voter) === undefined);
  const needed = quorumOf(others.length + 1);
  if (left.length < needed) {
    const reasons = others.filter((voter) => !left.includes(voter)).map((voter) => `${voter.name} ${problemOf(voter)}`);
    return [
      `the quorum is ${needed} of ${others.length + 1} voters, and ${left.length} would be left`,
      ...reasons,
    ].join('; ');
  }
  // Both follow the present leader. If either took over, the other would be left without one.
  for (const voter of left) {
    const cutOff = left.find(({ id }) => voter.unreached.includes(id));
    if (cutOff !== undefined) return `${voter.name} cannot reach ${cutOff.name}`;
  }
  return undefined;
}
