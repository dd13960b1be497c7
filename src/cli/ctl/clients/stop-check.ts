/** Decides whether a member can be stopped without losing the quorum. */
import { quorumOf } from '../../../diagnosis/state.js';
import { thresholds } from '../../../diagnosis/thresholds.js';

export interface StopCheckMember {
  readonly name: string;
  readonly isLearner: boolean;
  /** Undefined if it does not respond. */
  readonly state:
    | { readonly hasLeader: boolean; readonly behindEntries: number; readonly isDrained: boolean }
    | undefined;
}

/** A drained voter still votes, but someone is about to stop it. */
function whyUnreliable({ state }: StopCheckMember): string | undefined {
  if (state === undefined) return 'does not respond';
  if (!state.hasLeader) return 'has no leader';
  if (state.behindEntries > thresholds.lagEntries) return `is ${state.behindEntries} entries behind`;
  return state.isDrained ? 'is drained too' : undefined;
}

/** Returns why `member` must keep running, or undefined if it can be stopped. */
export function whyNeeded(member: StopCheckMember, others: readonly StopCheckMember[]): string | undefined {
  if (member.isLearner) return undefined;
  const voters = others.filter(({ isLearner }) => !isLearner);
  const reasons = voters.flatMap((voter) => {
    const reason = whyUnreliable(voter);
    return reason === undefined ? [] : `${voter.name} ${reason}`;
  });
  const [left, needed] = [voters.length - reasons.length, quorumOf(voters.length + 1)];
  if (left >= needed) return undefined;
  return [`the quorum is ${needed} of ${voters.length + 1} voters, and ${left} would be left`, ...reasons].join('; ');
}
