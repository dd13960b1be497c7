/**
 * The interface of a member for the services in `rpc/` and `http/`. No call blocks: each waiter is called exactly once,
 * in this turn or a later one.
 */
import type { Outcome } from '../../apply/outcome.js';
import type { RequestField } from '../../apply/request-field.js';
import type { Caller } from '../../auth/caller.js';
import type { Bytes } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import type { ErrorName } from '../../wire/errors.js';
import type { Span } from '../../wire/traces/span.js';

export { type RequestField, requestField } from '../../apply/request-field.js';

/** The client that waits for a request, if it has one. */
export interface WaitingClient {
  /**
   * Whether the client has gone. Once true, it must stay true. The request is then dropped unless raft has taken it,
   * because it could undo the client's later ones. Until then, it is proposed again if it was lost with a leader. A
   * request without a client is neither dropped nor repeated.
   */
  readonly gone?: (() => boolean) | undefined;
  /** When the client stops waiting, by `nowMs`. Its transport may notice that only later. */
  readonly deadlineMs?: number | undefined;
}

export interface ProposalWaiter extends WaitingClient {
  /** The caller that the entry is applied for. Without one, it is this member itself, which has no user. */
  readonly caller?: Caller | undefined;
  /** The span of the call that waits, if it is traced. */
  readonly span?: Span | undefined;
  /** The entry was applied on this member. */
  applied(outcome: Outcome): void;
  /** The request was refused, or its outcome is unknown because it timed out or the member stopped. */
  failed(error: ErrorName): void;
}

export interface ReadWaiter {
  /** This member's state is now at least as new as any response that was sent before the read began. */
  confirmed(): void;
  /** A quorum has confirmed the leader, but this member's state may still be behind. It is not always called. */
  leaderConfirmed?(): void;
  failed(error: ErrorName): void;
}

export interface MemberApi {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly term: number;
  /** `noMember` if no leader is known. */
  readonly leader: MemberId;
  readonly isLeader: boolean;
  /** A leadership transfer has just begun, so being without a leader is no sign of a partition. */
  readonly expectsLeader?: boolean;
  /** The store's current revision. */
  readonly revision: number;
  /** The number of turns that have ended. A caller can use it to share work among the requests of one turn. */
  readonly turns: number;

  /**
   * Proposes the request encoded in `bytes[start, end)` as field `field` of an `InternalRaftRequest`. The bytes are
   * copied.
   */
  propose(field: RequestField, bytes: Bytes, start: number, end: number, waiter: ProposalWaiter): void;
  /** True if this member can answer a linearizable read from its state right now, without a round. */
  readonly readsNow: boolean;
  /** Waits until a linearizable read can be answered. All reads of a turn share one read-index round. */
  readIndex(waiter: ReadWaiter): void;

  nowMs(): number;
}
