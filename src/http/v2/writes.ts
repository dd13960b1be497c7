/**
 * Proposes writes to the v2 store, and waits for their results.
 *
 * Just after a start, a member may not have its marker lease yet. Writes wait for it instead of failing.
 */

import type { Outcome } from '../../apply/outcome.js';
import { v2Cost } from '../../apply/v2-requests.js';
import { type ProposalWaiter, type RequestContext, requestField } from '../../member/ports/member-api.js';
import { reasons } from '../../member/proposals/admission.js';
import type { V2Error } from '../../v2/errors.js';
import { checkWritable } from '../../v2/marker-leases.js';
import type { V2Result } from '../../v2/store.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import { type V2Request, writeV2Request } from '../../wire/messages/v2-request.js';
import { Writer } from '../../wire/proto/writer.js';
import type { V2Deps } from './deps.js';

export interface Write {
  readonly context: RequestContext;
  readonly request: V2Request;
  settled(result: V2Result): void;
}

export class WriteProposer {
  readonly #deps: V2Deps;
  readonly #writer = new Writer();
  #waiting: { readonly write: Write; readonly deadlineMs: number }[] = [];

  constructor(deps: V2Deps) {
    this.#deps = deps;
  }

  add(write: Write): void {
    const { member, v2 } = this.#deps;
    if (v2.state === 'lost' || checkWritable(this.#deps) === undefined) this.#propose(write);
    else this.#waiting.push({ write, deadlineMs: member.nowMs() + member.requestTimeoutMs });
  }

  tick(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const reason = checkWritable(this.#deps);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      const { write, deadlineMs } = each;
      if (write.context.canceled) continue;
      if (reason === undefined) this.#propose(write);
      else if (nowMs < deadlineMs) this.#waiting.push(each);
      else write.settled(internalError(reason));
    }
  }

  #propose(write: Write): void {
    const { request } = write;
    const { member, admission, v2 } = this.#deps;
    const kind = request.method === 'PUT' && v2.has(request.path) ? 'update' : 'new';
    const reason = admission.admit(kind, v2Cost(request), write.context.caller.usage);
    if (reason !== undefined) return write.settled(toV2Error(reasons[reason]));
    const writer = this.#writer;
    writeV2Request(writer, request);
    // `propose` copies the request before it returns.
    member.propose(requestField.v2, writer.bytes, 0, writer.at, new ProposedWrite(write));
  }
}

class ProposedWrite implements ProposalWaiter {
  readonly context: RequestContext;

  constructor(readonly write: Write) {
    this.context = write.context;
  }

  applied(outcome: Outcome): void {
    if (outcome.kind === 'v2' && outcome.result !== undefined) this.write.settled(outcome.result);
    else if (outcome.kind === 'rejected') this.failed(outcome.error);
  }

  failed(error: ErrorName): void {
    const { usage } = this.context.caller;
    if (error === 'tooManyRequests' && usage !== undefined) usage.refused++;
    this.write.settled(toV2Error(error));
  }
}

export const internalError = (cause: string): V2Error => ({ error: 'raftInternal', cause, index: 0 });
export const unauthorized: V2Error = { error: 'unauthorized', cause: 'Insufficient credentials', index: 0 };

export function toV2Error(error: ErrorName): V2Error {
  if (error === 'contextDeadlineExceeded') return toV2Error('timeout');
  return error === 'permissionDenied' ? unauthorized : internalError(errors[error].text);
}
