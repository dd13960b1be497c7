/**
 * Traces the proposal of a traced call: when it went to raft, and when its outcome came back. The difference is what
 * consensus and the disks took.
 */
import type { Outcome } from '../../apply/outcome.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { Span } from '../../wire/traces/span.js';
import type { ProposalWaiter, RequestContext } from '../ports/member-api.js';

export class TracedProposal implements ProposalWaiter {
  /** `span` is the span of the request. Without one, its events belong to the call. */
  constructor(
    private readonly waiter: ProposalWaiter,
    private readonly callSpan: Span,
    private readonly span: Span | undefined,
  ) {}

  get context(): RequestContext {
    return this.waiter.context;
  }

  /** Called once the request has been admitted. */
  sent(): void {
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
