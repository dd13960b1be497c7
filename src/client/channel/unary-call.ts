/** One unary call with all its attempts. */
import type { Bytes } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import type { Table } from '../../base/message-table.js';
import type { ResponseHeader } from '../../gen/api.js';
import type { CallHead, ClientCall } from '../../wire/grpc/client.js';
import { retainMessage } from '../../wire/grpc/inbox.js';
import { type GrpcCode, grpcCode } from '../../wire/grpc/service.js';
import { decode } from '../../wire/proto/table-codec.js';
import type { ErrorContext, EtcdError } from '../errors.js';
import type { CallSettings } from './call.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';
import { RequestCall } from './request-call.js';
import { canHedge, mayFollowWrite, mayHaveApplied, retryDecisionOf } from './retry-policy.js';

/** Allocates response buffers. It is small, because retaining one value keeps the whole slab in memory. */
const responseSlab = new Slab(16 * 1024);

/** A response with etcd's `ResponseHeader`, which nearly all have. */
export interface WithHeader {
  readonly header?: ResponseHeader | undefined;
}

export class UnaryCall<Response> extends RequestCall {
  override readonly isStream = false;
  override readonly expectsPromptReply = true;
  /** True while the last attempt may still take effect. */
  #mayApply = false;
  /** True if an attempt that has ended may have taken effect. Grants and revocations are retried even then. */
  #earlierMayApply = false;
  #response: Response | undefined = undefined;
  #errorText = 'the server ended the call without a response';

  constructor(
    dispatcher: Dispatcher,
    settings: CallSettings,
    request: Bytes,
    readonly responseTable: Table<Response>,
    readonly resolve: (response: Response) => void,
    readonly reject: (cause: unknown) => void,
  ) {
    super(dispatcher, settings, request);
  }

  protected override attempt(link: Link, head: CallHead, timeoutMs: number): void {
    this.#earlierMayApply ||= this.#mayApply;
    this.#mayApply = true;
    this.current = link.connection?.call(head, this.request, this, timeoutMs);
  }

  override message(_call: ClientCall, bytes: Bytes, start: number, end: number): void {
    const response = retainMessage(bytes, start, end, responseSlab);
    this.dispatcher.received(this, response);
    try {
      this.#response = decode(this.responseTable, response);
    } catch (cause) {
      this.#errorText = String(cause);
    }
  }

  override ended(call: ClientCall, code: GrpcCode, text: string): void {
    if (this.isDone) return;
    if (code === grpcCode.ok && this.#response !== undefined) {
      this.finish();
      if (this.isHedged) this.cancelAttempts();
      this.dispatcher.onResponse(this, this.request, this.#response as WithHeader);
      this.resolve(this.#response);
      return;
    }
    if (code === grpcCode.ok) return this.fail(this.errorOf(grpcCode.internal, this.#errorText));
    if (this.earlierAttempts.includes(call)) return;
    const hasTimeLeft = this.deadlineMs - this.dispatcher.nowMs() > 1000;
    const failure = { code, text, isUnprocessed: call.isUnprocessed, hasTimeLeft };
    this.#mayApply = mayHaveApplied(failure);
    this.#earlierMayApply ||= mayFollowWrite(failure);
    const decision = retryDecisionOf(this.settings.traits.path, this.request, failure);
    this.dispatcher.failed(this, decision, this.errorOf(code, text));
  }

  override context(): ErrorContext {
    const isOutcomeUnknown =
      (this.#mayApply || this.#earlierMayApply) && !canHedge(this.settings.traits.path, this.request);
    return { ...super.context(), isOutcomeUnknown };
  }

  protected override failed(error: EtcdError): void {
    if (this.#mayApply) this.dispatcher.onAbandoned(this);
    if (this.isHedged) this.cancelAttempts();
    this.reject(error);
  }

  protected override aborted(reason: unknown): void {
    if (this.#mayApply) this.dispatcher.onAbandoned(this);
    this.reject(reason);
  }
}
