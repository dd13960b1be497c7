/** Requests that originate in the member itself. They go through raft like those of a client. */

import { type AlarmChange, encodeAlarmRequest } from '../../apply/alarm-store.js';
import type { Outcome } from '../../apply/outcome.js';
import { type RequestField, requestField } from '../../apply/request-field.js';
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { backgroundContext, type MemberApi } from './member-api.js';

/** Called with the error if the request was rejected or failed, and otherwise with undefined. */
export type OnDone = (error: ErrorName | undefined) => void;

export function proposeInternal(
  member: Pick<MemberApi, 'propose'>,
  field: RequestField,
  bytes: Bytes,
  done: OnDone,
  context = backgroundContext,
): void {
  member.propose(field, bytes, 0, bytes.length, {
    context,
    applied: (outcome: Outcome) => done(outcome.kind === 'rejected' ? outcome.error : undefined),
    failed: done,
  });
}

export function proposeAlarm(member: Pick<MemberApi, 'propose'>, change: AlarmChange, done: OnDone): void {
  proposeInternal(member, requestField.alarm, encodeAlarmRequest(change), done);
}

export function raiseCorrupt(member: Pick<MemberApi, 'propose'>, memberId: MemberId, log: Logger): void {
  proposeAlarm(member, { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.CORRUPT }, (error) => {
    if (error !== undefined) log.warn('failed to raise the CORRUPT alarm', { error: errors[error].text });
  });
}
