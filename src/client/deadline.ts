/** The deadline of a call that sends several requests. */
import type { CallOptions } from './caller.js';
import { sharedDeadline } from './time-limit.js';

/** Returns the options of the next request. Throws if the deadline has passed. */
export type Remaining = () => CallOptions;

export class Deadline {
  /** Only the options that apply to every request of a call. */
  readonly shared: CallOptions;
  readonly remaining: Remaining;
  #pausedMs = 0;
  #pauses = 0;
  #pausedSinceMs = 0;

  /** `defaultMs` applies if the call has no `timeoutMs`. Without either, each request has the client's timeout. */
  constructor({ signal, timeoutMs, endpoint, requireLeader, token, headers }: CallOptions, defaultMs?: number) {
    this.shared = { signal, timeoutMs, endpoint, requireLeader, token, headers };
    const nowMs = () => (this.#pauses > 0 ? this.#pausedSinceMs : performance.now()) - this.#pausedMs;
    this.remaining = sharedDeadline({ ...this.shared, timeoutMs: timeoutMs ?? defaultMs }, nowMs);
  }

  /** Runs work of any length, such as an index build. It counts only against a timeout that the caller has chosen. */
  async excluding<Result>(work: (remaining: Remaining) => Result | Promise<Result>): Promise<Result> {
    if (this.shared.timeoutMs !== undefined) return work(this.remaining);
    if (this.#pauses++ === 0) this.#pausedSinceMs = performance.now();
    try {
      return await work(() => this.shared);
    } finally {
      if (--this.#pauses === 0) this.#pausedMs += performance.now() - this.#pausedSinceMs;
    }
  }
}
