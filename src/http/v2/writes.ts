/**
 * Proposes writes to the v2 store, and waits for their answers.
 *
 * For a moment after a member has started, it may not have said yet that it keeps the store. Writes wait for that
 * instead of failing.
 */

import type { Outcome } from '../../apply/outcome.js';
import { v2Cost } from '../../apply/v2-requests.js';
import { type ProposalWaiter, type RequestContext, requestField } from '../../member/ports/member-api.js';
import { reasons } from '../../member/proposals/admission.js';
import type { Fault } from '../../v2/errors.js';
import { writeRefusal } from '../../v2/marker-leases.js';
import type { Answer } from '../../v2/store.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { type V2Request, writeV2Request } from '../../wire/messages/v2-request.js';
import { Writer } from '../../wire/proto/writer.js';
import type { V2Parts } from './parts.js';

export interface Write {
  readonly context: RequestContext;
  readonly request: V2Request;
  answered(answer: Answer): void;
}

export class Writes {
  readonly #parts: V2Parts;
  readonly #writer = new Writer();
  #waiting: { readonly write: Write; readonly untilMs: number }[] = [];

  constructor(parts: V2Parts) {
    this.#parts = parts;
  }

  add(write: Write): void {
    const { member, v2 } = this.#parts;
    if (v2.state === 'lost' || writeRefusal(this.#parts) === undefined) this.#propose(write);
    else this.#waiting.push({ write, untilMs: member.nowMs() + member.requestTimeoutMs });
  }

  tick(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const refusal = writeRefusal(this.#parts);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      const { write, untilMs } = each;
      if (write.context.canceled) continue;
      if (refusal === undefined) this.#propose(write);
      else if (nowMs < untilMs) this.#waiting.push(each);
      else write.answered(internalFault(refusal));
    }
  }

  #propose(write: Write): void {
    const { request } = write;
    const { member, admission, v2 } = this.#parts;
    const kind = request.method === 'PUT' && v2.has(request.path) ? 'update' : 'new';
    const reason = admission.admit(kind, v2Cost(request), write.context.caller.usage);
    if (reason !== undefined) return write.answered(failure(reasons[reason]));
    const writer = this.#writer;
    writeV2Request(writer, request);
    // Before this returns, the request is copied.
    member.propose(requestField.v2, writer.bytes, 0, writer.at, new ProposedWrite(write));
  }
}

class ProposedWrite implements ProposalWaiter {
  readonly context: RequestContext;

  constructor(readonly write: Write) {
    this.context = write.context;
  }

  applied(outcome: Outcome): void {
    if (outcome.kind === 'v2' && outcome.answer !== undefined) this.write.answered(outcome.answer);
    else if (outcome.kind === 'refused') this.failed(outcome.error);
  }

  failed(error: ErrorName): void {
    const { usage } = this.context.caller;
    if (error === 'tooManyRequests' && usage !== undefined) usage.refused++;
    this.write.answered(failure(error));
  }
}

export const internalFault = (cause: string): Fault => ({ error: 'raftInternal', cause, index: 0 });
export const insufficient: Fault = { error: 'unauthorized', cause: 'Insufficient credentials', index: 0 };

/** An error of the member as one of the v2 API. */
export function failure(error: ErrorName): Fault {
  if (error === 'contextDeadlineExceeded') return failure('timeout');
  return error === 'permissionDenied' ? insufficient : internalFault(errors[error].text);
}
