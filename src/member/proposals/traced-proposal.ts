/**
 * Traces the proposal of a traced call: when it went to raft, and when its outcome came back. The interval is the
 * latency of consensus and disk writes.
 */
import type { Outcome } from '../../apply/outcome.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { Span } from '../../wire/traces/span.js';
import type { ProposalWaiter, RequestContext } from '../ports/member-api.js';

export class TracedProposal implements ProposalWaiter {
  /** `span` covers this request. If it is undefined, the events are recorded on `callSpan`. */
  constructor(
    private readonly waiter: ProposalWaiter,
    private readonly callSpan: Span,
    private readonly span: Span | undefined,
  ) {}

  get context(): RequestContext {
    return this.waiter.context;
  }

  /** Called once the request has been admitted. */
  onSent(): void {
    (this.span ?? this.callSpan).event('Send raft proposal');
  }

  applied(outcome: Outcome): void {
    (this.span ?? this.callSpan).event('Receive raft result');
    this.span?.end();
    this.waiter.applied(outcome);
  }

  failed(error: ErrorName): void {
    (this.span ?? this.callSpan).event('exception', { 'exception.message': errors[error].text });
    this.span?.end();
    this.waiter.failed(error);
  }
}
