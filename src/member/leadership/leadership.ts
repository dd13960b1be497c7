/**
 * Decides whether a member that considers itself the leader may act as one.
 *
 * A member that hung or is cut off does not know that it was deposed. By then, another leader may have revoked leases
 * that this one would renew. So it confirms its leadership with a read-index round. For an election timeout after
 * hearing from its leader, a member votes for no other. The confirmation is therefore valid for about that long,
 * counted from the request, by a clock that continues while the process hangs. etcd's `ensureLeadership` checks only
 * while its own ticks are late.
 *
 * Leadership transfers are an exception. The members vote at once for a successor that the leader has chosen, and it
 * may campaign long after it was told to. So once a transfer has started, the leader confirms every time, until its
 * term ends.
 *
 * Source: thesis section 6.4.1 for confirmations that stay valid, 3.10 for leadership transfers.
 */
import { backgroundContext, type MemberApi, type ReadWaiter } from '../ports/member-api.js';

export interface LeadershipMember extends Pick<MemberApi, 'isLeader' | 'nowMs' | 'readIndex' | 'term'> {
  readonly isTransferring: boolean;
}

/** A safety margin: the first tick may be shorter than a full interval, both on a voter and on this member. */
const marginTicks = 2;

export interface LeadershipTimes {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

export class Leadership {
  readonly #member: LeadershipMember;
  readonly #validForMs: number;
  /** When the latest successful read-index round was requested. */
  #confirmedMs = Number.NEGATIVE_INFINITY;

  /** The last term in which a transfer started. Confirmations are not reused in that term. */
  #transferTerm = 0;
  readonly #waiting = new Set<{ readonly waiter: Omit<ReadWaiter, 'context'> }>();

  constructor(member: LeadershipMember, { heartbeatMs, electionMs }: LeadershipTimes) {
    this.#member = member;
    this.#validForMs = electionMs - marginTicks * heartbeatMs;
  }

  /** On a leader: whether the last confirmation is still valid, so that `whenConfirmed` needs no round. */
  get isConfirmed(): boolean {
    const member = this.#member;
    if (member.isTransferring || member.term === this.#transferTerm) return false;
    return member.nowMs() - this.#confirmedMs < this.#validForMs;
  }

  /** Detects transfers. Call it every heartbeat interval: a transfer either outlasts one, or ends the term. */
  tick(): void {
    if (this.#member.isTransferring) this.#transferTerm = this.#member.term;
  }

  /** Calls `confirmed` if a recent or a new read-index round proves leadership, and `failed` otherwise. */
  whenConfirmed(waiter: Omit<ReadWaiter, 'context'>): void {
    if (this.isConfirmed) return waiter.confirmed();
    if (!this.#member.isLeader) return waiter.failed('notPrimaryLessor');
    const requestedMs = this.#member.nowMs();
    const request = { waiter };
    this.#waiting.add(request);
    const confirmed = () => {
      if (!this.#waiting.delete(request)) return;
      if (!this.#member.isLeader) return waiter.failed('notPrimaryLessor');
      this.#confirmedMs = Math.max(this.#confirmedMs, requestedMs);
      waiter.confirmed();
    };
    this.#member.readIndex({
      context: backgroundContext,
      // Do not wait for the apply: it depends on the local disk, and proves nothing about leadership.
      leaderConfirmed: confirmed,
      confirmed,
      failed: (error) => {
        if (this.#waiting.delete(request)) waiter.failed(error === 'stopped' ? error : 'notPrimaryLessor');
      },
    });
  }

  /** Fails all waiters when leadership is lost, because a stalled disk would otherwise delay their results. */
  stepDown(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const { waiter } of waiting) waiter.failed('notPrimaryLessor');
  }
}
