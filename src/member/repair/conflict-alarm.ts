/**
 * What a member does while its history conflicts with a peer's. It takes no part in raft, but proposes the CORRUPT
 * alarm to the others, so that they stop building on a history that may lack acknowledged writes. A read replica only
 * halts, because it must never stop the voters.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { idToHex, type MemberId } from '../../base/ids.js';
import { InternalRaftRequestSchema } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { newMessage } from '../../raft/message.js';
import { entryType, messageType } from '../../wire/raftpb/types.js';
import type { Conflict } from '../damage/history.js';
import type { RebuildParts } from './rebuild.js';
import type { Survey } from './survey.js';

const reminderMs = 30_000;

export const conflictAdvice =
  'keep the files of all members, because either history may have acknowledged writes that the other lacks; ' +
  'see "Conflicting histories" in docs/how-to/recovery.md';

export class ConflictAlarm {
  readonly #conflict: Conflict;
  readonly #parts: RebuildParts;
  readonly #isReplica: boolean;
  #nextMs = 0;
  #remindAtMs = 0;
  #surveys = 0;
  #isOver = false;

  constructor(conflict: Conflict, parts: RebuildParts, readReplica = false) {
    const own = parts.directory.identity?.members.find(({ id }) => id === parts.contacts.own.memberId);
    this.#isReplica = readReplica && own?.isLearner !== false;
    this.#conflict = conflict;
    this.#parts = parts;
    parts.directory.recordConflict(conflict);
  }

  tick(): void {
    const { directory, contacts, log, electionMs } = this.#parts;
    const { error, mark } = this.#conflict;
    const nowMs = directory.options.nowMs();
    if (nowMs >= this.#remindAtMs) {
      this.#remindAtMs = nowMs + reminderMs;
      const fields = { error, 'commit-index': mark.index, revision: mark.revision, 'what-to-do': conflictAdvice };
      log.error('the history of this member conflicts with that of another; it does not serve', fields);
    }
    if (nowMs < this.#nextMs) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    contacts.survey(mark, (survey) => {
      // A Go member does not say whether it has the alarm, so it gets a proposal each time.
      this.#nextMs = directory.options.nowMs() + Math.min(++this.#surveys * electionMs, reminderMs);
      if (!this.#isOver) this.#surveyed(survey);
    });
  }

  stop(): void {
    this.#isOver = true;
  }

  #surveyed(survey: Survey): void {
    const { log, report } = this.#parts;
    const answers = [...survey.values()];
    if (answers.some(({ state, history }) => state.kind === 'intact' && state.isLeader && history === 'same')) {
      log.info('the leader has the history of this member; starting again');
      return report({ kind: 'historyConfirmed' });
    }
    if (this.#isReplica || answers.some(({ isCorrupt }) => isCorrupt)) return;
    // A follower passes the proposal on.
    for (const [id, { state, history }] of survey)
      if (state.kind === 'etcd' || (state.kind === 'intact' && history !== 'same')) this.#propose(id);
  }

  #propose(to: MemberId): void {
    const { contacts, log } = this.#parts;
    const { memberId } = contacts.own;
    const alarm = { memberID: memberId, action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT };
    // Request ids begin with the member's id, so nobody waits for this one.
    const header = { ID: BigInt.asUintN(64, memberId << 48n) | 1n };
    const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { header, alarm }));
    const entries = [{ type: entryType.normal, term: 0, index: 0, data }];
    log.debug('raising the CORRUPT alarm', { 'member-id': idToHex(memberId), through: idToHex(to) });
    contacts.connection.send(to, { ...newMessage(messageType.prop, to), from: memberId, entries });
  }
}
