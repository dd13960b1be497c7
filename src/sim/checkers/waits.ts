/**
 * Checks that nothing starves on a healthy cluster under steady load: each call ends, each watcher gets its events,
 * each lock goes to its next waiter, and each lease ends after its time.
 *
 * A change of leader delays or drops all of these, so only waits that began under the present leader count.
 */
import { assert } from './checker.js';

/** Below the request timeout, and several times what any of these takes under the loads of the profiles. */
const waitMsMax = 5000;

export interface Wait {
  readonly what: string;
  readonly sinceMs: number;
}

export class Waits {
  /** The longest wait that was seen. */
  longestMs = 0;
  #term: number | undefined;
  #ledSinceMs = 0;

  /** `term` is the leader's term, or undefined while there is none. */
  check(nowMs: number, term: number | undefined, waits: Iterable<Wait>): void {
    if (term === undefined || term !== this.#term) this.#ledSinceMs = nowMs;
    this.#term = term;
    for (const { what, sinceMs } of waits) {
      if (sinceMs < this.#ledSinceMs) continue;
      this.longestMs = Math.max(this.longestMs, nowMs - sinceMs);
      assert(nowMs - sinceMs <= waitMsMax, () => `on a healthy cluster, ${what} has waited for ${waitMsMax} ms`);
    }
  }
}
