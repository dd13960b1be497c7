/**
 * The interface of a member for the services in `rpc/` and `http/`. No call blocks: each waiter is called exactly once,
 * in this turn or a later one.
 */
import type { Outcome } from '../../apply/outcome.js';
import type { RequestField } from '../../apply/request-field.js';
import { type Caller, thisMember } from '../../auth/caller.js';
import type { Bytes } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import type { ErrorName } from '../../wire/errors.js';
import type { Span } from '../../wire/traces/span.js';

export { type RequestField, requestField } from '../../apply/request-field.js';

/** A request's caller and deadline. It affects whether the request proceeds, never how its entry is applied. */
export interface RequestContext {
  /** The caller that an entry is applied for. */
  readonly caller: Caller;
  /** Whether the client has stopped waiting. Once true, it stays true. */
  readonly canceled: boolean;
  /** The client's deadline, on the `nowMs` clock. It may pass before `canceled` is set. */
  readonly deadlineMs: number;
  /** True for a client's request. Only those can safely be proposed again if they are lost in a leader change. */
  readonly hasClient: boolean;
  readonly span: Span | undefined;
  /** Rechecks permissions that the apply and read paths do not check. Returns an error if they were revoked. */
  authorize(): ErrorName | undefined;
  /** Receives the log entry of a write, whose bytes never change. */
  proposed?(entry: Bytes): void;
}

/** The context of a member's own requests, like Go's `context.Background()`. */
export const backgroundContext: RequestContext = {
  caller: thisMember,
  canceled: false,
  deadlineMs: Number.POSITIVE_INFINITY,
  hasClient: false,
  span: undefined,
  authorize: () => undefined,
};

/**
 * Whether the client has given up. Its write must then be dropped. If a write that waited for a leader were proposed
 * once one returns, it could undo the client's later writes, or release a lock that has been taken again.
 */
export const isContextDone = (context: RequestContext, nowMs: number): boolean =>
  context.canceled || nowMs >= context.deadlineMs;

/**
 * Fails a request that is canceled, expired or no longer authorized, and returns whether it did. The member calls this
 * whenever it accepts a proposal or confirms a read, so a service need not check again after its own waits.
 */
export function rejectIfStale(waiter: Waiter, nowMs: number): boolean {
  const { context } = waiter;
  const error = isContextDone(context, nowMs) ? 'contextDeadlineExceeded' : context.authorize();
  if (error !== undefined) waiter.failed(error);
  return error !== undefined;
}

export interface Waiter {
  readonly context: RequestContext;
  /** The request was rejected, or its outcome is unknown because it timed out or the member stopped. */
  failed(error: ErrorName): void;
}

export interface ProposalWaiter extends Waiter {
  /** The entry was applied on this member. */
  applied(outcome: Outcome): void;
}

export interface ReadWaiter extends Waiter {
  /** This member's state is now at least as new as any response that was sent before the read began. */
  confirmed(): void;
  /** A quorum has confirmed the leader, but this member's state may still be behind. It is not always called. */
  leaderConfirmed?(): void;
}

export interface MemberApi {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly term: number;
  /** `noMember` if no leader is known. */
  readonly leader: MemberId;
  readonly isLeader: boolean;
  /** A leadership transfer has just started, so being without a leader is no sign of a partition. */
  readonly expectsLeader?: boolean;
  /** The store's current revision. */
  readonly revision: number;
  /** The number of turns that have ended. A caller can use it to share work among the requests of one turn. */
  readonly turns: number;

  /** Proposes a copy of the request encoded in `bytes[start, end)`, as `field` of an `InternalRaftRequest`. */
  propose(field: RequestField, bytes: Bytes, start: number, end: number, waiter: ProposalWaiter): void;
  /** True if this member can serve a linearizable read right now, without a read-index round. */
  readonly canReadLocally: boolean;
  /** Waits until a linearizable read can be served. All reads of a turn share one read-index round. */
  readIndex(waiter: ReadWaiter): void;

  nowMs(): number;
}
