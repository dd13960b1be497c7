/**
 * Decides whether a member can be stopped without losing the quorum, and whether watches can be moved without harm.
 *
 * Rule: a voter is healthy only if it has just applied a new entry. Its status proves nothing, because a member with a
 * frozen disk or a broken link goes on reporting a leader and a current log until something is written.
 */
import type { ClientsSummary } from '../../../diagnosis/clients.js';
import { quorumOf } from '../../../diagnosis/state.js';

export interface Voter extends Pick<ClientsSummary, 'id' | 'isDrained' | 'unreached'> {
  readonly name: string;
  readonly responds: boolean;
  /** Why it is not healthy, such as `does not respond`. */
  readonly problem: string | undefined;
}

/**
 * Returns why no watch may be moved to these voters, or undefined. A client chooses its next member itself. At one that
 * accepts it but is cut off or has stalled, its watch would get neither events nor an error.
 */
export function whyUnsafeToMove(voters: readonly Voter[]): string | undefined {
  const reasons = voters.flatMap(({ name, responds, problem }) => (responds && problem ? `${name} ${problem}` : []));
  return reasons.length === 0 ? undefined : `a watch could end up at an unhealthy member: ${reasons.join('; ')}`;
}

/** Returns why the member `memberId`, which may be a learner, must be neither drained nor stopped, or undefined. */
export function whyNeeded(memberId: string, voters: readonly Voter[]): string | undefined {
  const others = voters.filter(({ id }) => id !== memberId);
  return (others.length < voters.length ? whyNoQuorum(others) : undefined) ?? whyUnsafeToMove(others);
}

function whyNoQuorum(others: readonly Voter[]): string | undefined {
  // A drained voter still votes, but someone is about to stop it.
  const problemOf = ({ problem, isDrained }: Voter) => problem ?? (isDrained ? 'is drained too' : undefined);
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
