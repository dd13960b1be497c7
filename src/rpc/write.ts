/**
 * What the write methods of `etcdserverpb.KV` share: they check the request, ask for its admission, propose the client's own
 * bytes, and answer with the outcome of the log entry.
 */

import type { KvApplier } from '../apply/kv-applier.js';
import type { Outcome } from '../apply/outcome.js';
import type { RequestField } from '../apply/request-field.js';
import type { CallPermission } from '../auth/call-permission.js';
import type { Caller } from '../auth/caller.js';
import type { Refusal } from '../auth/guard.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { TaskQueue } from '../base/task-queue.js';
import type { MemberApi, ProposalWaiter } from '../member/ports/member-api.js';
import { type Admission, reasons } from '../member/proposals/admission.js';
import type { Store } from '../mvcc/store.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { writePutResponse } from '../wire/messages/kv-responses.js';
import type { RequestOp } from '../wire/messages/txn-request.js';
import { type DecodeFailure, decodeFailure } from '../wire/proto/failure.js';
import { type Answers, refuse, refuseMalformed, refuseTooLarge, refuseUnproposed } from './answers.js';
import { CallContext } from './call-context.js';
import { sendLargeAnswer } from './large-answer.js';
import { LargeResponseMethod } from './large-response.js';

export interface WriteParts {
  readonly answers: Answers;
  readonly store: Store;
  readonly kv: KvApplier;
  readonly taskQueue: TaskQueue;
  readonly admission: Admission;
}

/** Waits for a write, and answers the call with its outcome. */
export class WriteReply extends CallContext implements ProposalWaiter {
  constructor(
    private readonly parts: WriteParts,
    call: Call,
    private readonly physical: boolean,
    caller?: Caller,
  ) {
    super(call, caller);
  }

  /** `permission` is that of a transaction that only reads. */
  applied(outcome: Outcome, permission?: CallPermission): void {
    const { call } = this;
    const { answers, store } = this.parts;
    switch (outcome.kind) {
      case 'put': {
        const writer = answers.begin(outcome.revision);
        writePutResponse(writer, answers.header, outcome.prevKv);
        return call.reply(writer.bytes, 0, writer.at);
      }
      case 'deleteRange':
      case 'txn': {
        const writer = answers.begin(outcome.revision);
        answers.header.write(writer);
        const body = outcome.body[0] ?? noBytes;
        if (outcome.body.length > 1) {
          call.observer?.replied(writer.bytes, 0, writer.at);
          call.observer?.replied(body, 0, body.length);
          return sendLargeAnswer(call, [writer.copy(), ...outcome.body], this.parts, permission);
        }
        writer.raw(body, 0, body.length);
        return call.reply(writer.bytes, 0, writer.at);
      }
      case 'largeRead': {
        const writer = answers.begin(outcome.revision);
        answers.header.write(writer);
        return sendLargeAnswer(call, [writer.copy(), ...outcome.body], this.parts, permission);
      }
      case 'compaction':
        if (!this.physical) return answers.headerOnly(call, outcome.revision);
        return store.compactor.whenDone({ compacted: () => answers.headerOnly(call, store.revision) });
      case 'tooLarge':
        return refuseTooLarge(call, outcome.bytes);
      case 'refused':
        return refuse(call, outcome.error);
      default:
        return answers.headerOnly(call, outcome.revision);
    }
  }

  failed(error: ErrorName): void {
    refuse(this.call, error);
  }
}

/** A write method. Subclasses decode and validate the request and compute its cost. */
export abstract class WriteMethod extends LargeResponseMethod implements Method {
  readonly kind = 'unary';
  protected readonly parts: WriteParts;
  protected readonly answers: Answers;
  readonly #member: MemberApi;
  protected abstract readonly field: RequestField;

  constructor(parts: WriteParts) {
    super();
    this.parts = parts;
    this.answers = parts.answers;
    this.#member = parts.answers.member;
  }

  protected abstract decode(bytes: Bytes, start: number, end: number): DecodeFailure;
  protected abstract validate(): ErrorName | undefined;
  /** Bytes that the request may add to the store: see `apply/quota.ts`. */
  protected cost(): number {
    return 0;
  }

  /** The decoded request, if it can add to the store. */
  protected get operation(): RequestOp | 'update' {
    return 'update';
  }

  /** Why the caller may not make the request. */
  protected permissionRefusal(_caller: Caller): Refusal {
    return undefined;
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    if (this.answers.refusedWithoutLeader(call)) return;
    const failure = this.decode(bytes, start, end);
    if (failure !== decodeFailure.none) return refuseMalformed(call, failure);
    const invalid = this.validate();
    const write = invalid === undefined ? this.operation : 'invalid';
    const reason = this.parts.admission.admit(write, this.cost(), call.usage);
    if (reason === 'alarmCheck') return this.#awaitAlarmCheck(call, bytes.slice(start, end));
    if (reason === 'lowResources') return this.#refuseNewKey(call);
    const error = reason === undefined ? invalid : reasons[reason];
    if (error === undefined) this.accepted(call, bytes, start, end);
    else refuse(call, error);
  }

  /** Only who may write a key learns whether it exists. */
  #refuseNewKey(call: Call): void {
    const caller = this.answers.callerOf(call);
    if (caller !== undefined) refuse(call, this.permissionRefusal(caller) ?? reasons.lowResources);
  }

  #awaitAlarmCheck(call: Call, bytes: Bytes): void {
    if (this.answers.callerOf(call) === undefined) return;
    const context = new CallContext(call);
    const decide = () => {
      const error = this.parts.admission.afterAlarmCheck(call.usage);
      if (error === undefined) this.message(call, bytes, 0, bytes.length);
      else refuse(call, error);
    };
    this.#member.readIndex({ context, confirmed: decide, failed: (error) => refuseUnproposed(call, error) });
  }

  protected accepted(call: Call, bytes: Bytes, start: number, end: number): void {
    this.propose(call, bytes, start, end, false);
  }

  /** The caller's permissions are checked when the entry is applied. */
  protected propose(call: Call, bytes: Bytes, start: number, end: number, physical: boolean): void {
    const caller = this.answers.callerOf(call);
    if (caller === undefined) return;
    this.#member.propose(this.field, bytes, start, end, new WriteReply(this.parts, call, physical, caller));
  }
}
