/**
 * Checks that nothing starves on a healthy cluster under steady load: each call ends, each watcher gets its events,
 * each lock goes to its next waiter, and each lease ends after its time.
 *
 * A change of leader delays or drops all of these, so only waits that began under the present leader count.
 */
import { assert } from './checker.js';

/** The longest allowed wait: below the request timeout, and several times the normal wait under simulated load. */
const waitMsMax = 5000;

export interface Wait {
  readonly what: string;
  readonly sinceMs: number;
}

export class Waits {
  /** The longest wait that was seen. */
  longestMs = 0;
  #term: number | undefined;
  #leaderSinceMs = 0;

  /** `term` is the leader's term, or undefined while there is none. */
  check(nowMs: number, term: number | undefined, waits: Iterable<Wait>): void {
    if (term === undefined || term !== this.#term) this.#leaderSinceMs = nowMs;
    this.#term = term;
    for (const { what, sinceMs } of waits) {
      if (sinceMs < this.#leaderSinceMs) continue;
      this.longestMs = Math.max(this.longestMs, nowMs - sinceMs);
      assert(nowMs - sinceMs <= waitMsMax, () => `on a healthy cluster, ${what} has waited for ${waitMsMax} ms`);
    }
  }
}
