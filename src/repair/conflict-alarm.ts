/**
 * Raises an alarm when this member's history conflicts with a peer's. The member takes no part in raft, but proposes
 * the CORRUPT alarm to the others, so that they stop building on a history that may lack acknowledged writes. A read
 * replica only halts, because it must never stop the voters.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { idToHex, type MemberId } from '../base/ids.js';
import { InternalRaftRequestSchema } from '../gen/etcdserverpb/raft_internal_pb.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../gen/etcdserverpb/rpc_pb.js';
import { newMessage } from '../raft/message.js';
import { entryType, messageType } from '../wire/raftpb/types.js';
import type { Conflict } from './damage/history.js';
import type { HistoryResult, HistorySurvey } from './history/history-survey.js';
import type { RebuildDeps } from './rebuild/rebuild.js';

const warnIntervalMs = 30_000;

export const conflictAdvice =
  'keep the files of all members, because either history may have acknowledged writes that the other lacks; ' +
  'see "Conflicting histories" in docs/how-to/recovery.md';

const isLeaderWithOurHistory = ({ state, history }: HistoryResult): boolean =>
  state.kind === 'intact' && state.isLeader && history === 'same';

/** etcd cannot compare histories, so a member that runs it always counts. */
const mayHaveOtherHistory = ({ state, history }: HistoryResult): boolean =>
  state.kind === 'etcd' || (state.kind === 'intact' && history !== 'same');

export class ConflictAlarm {
  readonly #conflict: Conflict;
  readonly #deps: RebuildDeps;
  readonly #isReplica: boolean;
  #nextSurveyMs = 0;
  #warnAtMs = 0;
  #surveyCount = 0;
  #isStopped = false;

  constructor(conflict: Conflict, deps: RebuildDeps, readReplica = false) {
    const own = deps.directory.identity?.members.find(({ id }) => id === deps.repairPeers.identity.memberId);
    this.#isReplica = readReplica && own?.isLearner !== false;
    this.#conflict = conflict;
    this.#deps = deps;
    deps.directory.recordConflict(conflict);
  }

  tick(): void {
    const { directory, repairPeers, log, electionMs } = this.#deps;
    const { error, mark } = this.#conflict;
    const nowMs = directory.options.nowMs();
    if (nowMs >= this.#warnAtMs) {
      this.#warnAtMs = nowMs + warnIntervalMs;
      const fields = { error, 'commit-index': mark.index, revision: mark.revision, 'what-to-do': conflictAdvice };
      log.error('the history of this member conflicts with that of another; it does not serve', fields);
    }
    if (nowMs < this.#nextSurveyMs) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    repairPeers.survey(mark, (survey) => {
      // Back off, because a Go member does not report its alarms, and so gets a proposal after every survey.
      this.#nextSurveyMs = directory.options.nowMs() + Math.min(++this.#surveyCount * electionMs, warnIntervalMs);
      if (!this.#isStopped) this.#onSurvey(survey);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #onSurvey(survey: HistorySurvey): void {
    const { log, report } = this.#deps;
    const results = [...survey.values()];
    if (results.some(isLeaderWithOurHistory)) {
      log.info('the leader has the history of this member; starting again');
      return report({ kind: 'historyConfirmed' });
    }
    if (this.#isReplica || results.some(({ isCorrupt }) => isCorrupt)) return;
    // Followers forward the proposal to their leader.
    for (const [id, result] of survey) if (mayHaveOtherHistory(result)) this.#propose(id);
  }

  #propose(to: MemberId): void {
    const { repairPeers, log } = this.#deps;
    const { memberId } = repairPeers.identity;
    const alarm = { memberID: memberId, action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT };
    // The request id has this member's prefix, so it cannot match a waiter on another member.
    const header = { ID: BigInt.asUintN(64, memberId << 48n) | 1n };
    const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { header, alarm }));
    const entries = [{ type: entryType.normal, term: 0, index: 0, data }];
    log.debug('raising the CORRUPT alarm', { 'member-id': idToHex(memberId), through: idToHex(to) });
    repairPeers.connection.send(to, { ...newMessage(messageType.prop, to), from: memberId, entries });
  }
}
