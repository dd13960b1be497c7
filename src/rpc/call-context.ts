/** The request context of a gRPC or JSON call. The call's waiters extend it, to save an allocation. */
import { type Caller, thisMember } from '../auth/caller.js';
import type { ReadWaiter, RequestContext } from '../member/ports/member-api.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import type { Span } from '../wire/traces/span.js';
import { reject } from './responder.js';

export class CallContext implements RequestContext {
  constructor(
    readonly call: Call,
    public caller: Caller = thisMember,
  ) {}

  get context(): RequestContext {
    return this;
  }

  get canceled(): boolean {
    return this.call.ended;
  }

  get deadlineMs(): number {
    return this.call.deadlineMs;
  }

  get hasClient(): boolean {
    return true;
  }

  get span(): Span | undefined {
    return this.call.span;
  }

  /** Always passes. Key permissions are checked when the entry is applied, or when the keys are read. */
  authorize(): ErrorName | undefined {
    return undefined;
  }
}

/** A read that waits for its read index. */
export class PendingRead extends CallContext implements ReadWaiter {
  constructor(
    call: Call,
    readonly confirmed: () => void,
  ) {
    super(call);
  }

  failed(error: ErrorName): void {
    reject(this.call, error);
  }
}
