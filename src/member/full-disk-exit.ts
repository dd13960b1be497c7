/**
 * Stops a member that waits for disk space, once the other members can do without it. etcd exits on a full disk too, so
 * every client, proxy and tool knows what to do then.
 *
 * A single member, or one that the quorum needs, stays up and serves reads. So does a member that is under repair, or
 * cannot confirm that the others work. Nothing is recorded, so each start decides afresh.
 */

import { type MemberId, noMember } from '../base/ids.js';
import type { DiskSpace } from '../base/storage/disk-space.js';
import type { Member } from '../cluster/member.js';
import { quorumOf } from '../cluster/readiness.js';
import type { MembershipStore } from '../cluster/store.js';
import type { MemberOptions } from './config/options.js';
import type { LeaderTransfer } from './leadership/leader-transfer.js';
import { canCommit, type Survey } from './peers/survey.js';
import type { ErrorBoundary } from './ports/error-boundary.js';
import type { MemberApi } from './ports/member-api.js';
import type { ResourceMonitor } from './resources/resource-monitor.js';

/** How many election timeouts to wait before exiting, in case space is freed, for example by deleting a log file. */
const graceElectionTimeouts = 3;
/** Election timeouts between leadership transfer attempts, because a failed transfer stalls all writes. */
const transferRetryTimeouts = 10;

export interface ExitInputs {
  readonly self: MemberId;
  readonly leader: MemberId;
  readonly members: readonly Member[];
  /** The state that the other members have just reported. */
  readonly survey: Survey;
}

export type ExitDecision = 'stay' | 'transferLeadership' | 'exit';

export function decideExit({ self, leader, members, survey }: ExitInputs): ExitDecision {
  const isHealthy = (id: MemberId) => canCommit(survey, id, leader) && survey.get(id)?.hasLeader !== false;
  const hasWorkingLeader = leader !== noMember && (leader === self || isHealthy(leader));
  if (!hasWorkingLeader) return 'stay';
  // Prefer the leader's member list, because this member cannot store entries and may have missed a change.
  const voters = (survey.get(leader)?.members ?? members).filter(({ isLearner }) => !isLearner);
  if (voters.filter(({ id }) => id !== self && isHealthy(id)).length < quorumOf(voters.length)) return 'stay';
  return leader === self ? 'transferLeadership' : 'exit';
}

export interface FullDiskExitDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'leader' | 'nowMs'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly values: { readonly space?: DiskSpace | undefined };
  readonly resources: Pick<ResourceMonitor, 'canOthersCommit'>;
  readonly repair: { readonly isActive: boolean; survey(done: (survey: Survey) => void): void };
  readonly transfer: Pick<LeaderTransfer, 'beforeStop'>;
  readonly boundary: Pick<ErrorBoundary, 'report' | 'run'>;
}

export class FullDiskExit {
  readonly #times: Pick<MemberOptions, 'electionMs' | 'heartbeatMs'>;
  readonly #deps: FullDiskExitDeps;
  /** Time spent waiting for space. Sums consecutive stalls, because a few free blocks unblock only one write. */
  #waitedMs = 0;
  #lastWaitMs = Number.NEGATIVE_INFINITY;
  #nextSurveyMs = 0;
  #nextTransferMs = 0;

  constructor(times: Pick<MemberOptions, 'electionMs' | 'heartbeatMs'>, deps: FullDiskExitDeps) {
    this.#times = times;
    this.#deps = deps;
  }

  tick(nowMs: number): void {
    const { values, repair, boundary } = this.#deps;
    if (values.space?.isWaiting !== true) return;
    const graceMs = graceElectionTimeouts * this.#times.electionMs;
    this.#waitedMs = nowMs - this.#lastWaitMs < graceMs ? this.#waitedMs + this.#times.heartbeatMs : 0;
    this.#lastWaitMs = nowMs;
    const isSurveyDue = this.#waitedMs >= graceMs && nowMs >= this.#nextSurveyMs;
    if (!isSurveyDue || !this.#mayExit) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    repair.survey((survey) => boundary.run(() => this.#onSurvey(survey)));
  }

  /**
   * Whether this member still waits for space, is not under repair, and the others' reports of their space say that
   * they can commit without it. A survey takes time, so this is checked both before and after it.
   */
  get #mayExit(): boolean {
    const { values, resources, repair } = this.#deps;
    return values.space?.isWaiting === true && resources.canOthersCommit && !repair.isActive;
  }

  #onSurvey(survey: Survey): void {
    const { member, members, values, transfer, boundary } = this.#deps;
    const { electionMs } = this.#times;
    const nowMs = member.nowMs();
    this.#nextSurveyMs = nowMs + electionMs;
    if (!this.#mayExit) return;
    const decision = decideExit({ self: member.memberId, leader: member.leader, members: members.list(), survey });
    if (decision === 'exit') boundary.report({ kind: 'diskFull', path: values.space?.fullestPath ?? '' });
    if (decision !== 'transferLeadership' || nowMs < this.#nextTransferMs) return;
    this.#nextTransferMs = Number.POSITIVE_INFINITY;
    transfer.beforeStop(() => {
      this.#nextTransferMs = member.nowMs() + transferRetryTimeouts * electionMs;
      this.#nextSurveyMs = 0;
    });
  }
}
