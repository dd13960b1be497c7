/** Hands the leadership over while this member is drained, also if it wins a later election. */
import type { MemberId } from '../base/ids.js';
import { canCommit, surveyPeers } from '../member/peers/survey.js';
import type { AssembledMember } from './assembly.js';

type DrainedLeaderDeps = Pick<AssembledMember, 'member' | 'members' | 'peers' | 'transfer' | 'options'>;

export class DrainedLeader {
  readonly #deps: DrainedLeaderDeps;
  readonly #isDrained: () => boolean;
  #nextAttemptMs = Number.NEGATIVE_INFINITY;

  constructor(deps: DrainedLeaderDeps, isDrained: () => boolean) {
    this.#deps = deps;
    this.#isDrained = isDrained;
  }

  tick(nowMs: number): void {
    const { member, members, peers, transfer, options } = this.#deps;
    if (!this.#isDrained() || !member.isLeader || nowMs < this.#nextAttemptMs) return;
    this.#nextAttemptMs = Number.POSITIVE_INFINITY;
    // A transfer blocks writes while it lasts, so one that has failed is not repeated at once.
    const pause = () => {
      this.#nextAttemptMs = member.nowMs() + 3 * options.electionMs;
    };
    const voters = members.list().filter(({ id, isLearner }) => !isLearner && id !== member.memberId);
    surveyPeers({ peers, own: member, timeoutMs: options.electionMs }, voters, (survey) => {
      const canLead = (id: MemberId) => canCommit(survey, id, member.memberId) && survey.get(id)?.isDrained !== true;
      if (this.#isDrained() && voters.some(({ id }) => canLead(id))) transfer.beforeStop(pause, canLead);
      else pause();
    });
  }
}
