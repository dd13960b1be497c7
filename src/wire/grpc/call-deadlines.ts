/**
 * The deadlines of one connection's calls, for both clients and servers.
 *
 * Calls start and end constantly, so they are not sorted by deadline. Only the earliest possible deadline is stored,
 * and all calls are searched once that time has come.
 */
import type { MessageStream } from './message-receiver.js';

export interface TimedCall extends MessageStream {
  /** `Infinity` when the call has no deadline. */
  deadlineMs: number;
}

export class CallDeadlines {
  /** A lower bound on all deadlines. */
  #earliestMs = Number.POSITIVE_INFINITY;

  set(call: TimedCall, deadlineMs: number): void {
    call.deadlineMs = deadlineMs;
    if (deadlineMs < this.#earliestMs) this.#earliestMs = deadlineMs;
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.#earliestMs;
  }

  /** Returns the `calls` of the connection whose deadline has passed. */
  expired<C extends TimedCall>(calls: Iterable<C>, nowMs: number): C[] {
    this.#earliestMs = Number.POSITIVE_INFINITY;
    const expired: C[] = [];
    for (const call of calls) {
      if (call.ended) continue;
      if (call.deadlineMs <= nowMs) expired.push(call);
      else if (call.deadlineMs < this.#earliestMs) this.#earliestMs = call.deadlineMs;
    }
    return expired;
  }
}
