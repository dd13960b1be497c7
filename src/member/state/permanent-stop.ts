/**
 * The permanent stop of a member. Usually the member was removed from its cluster. It learns that from its own log, or
 * from a peer that rejects its messages, and its id is never used again.
 *
 * A member also stops if its data contains something that this server version must not serve. It then stops at once and
 * reports why.
 */
import type { Logger } from '../../base/logger.js';
import type { Unservable } from '../../base/unservable.js';

/**
 * A member that has applied its own removal runs for this much longer, so that the others learn of the commit. Source:
 * etcd.
 */
const lingerMs = 1000;

export class PermanentStop {
  readonly #log: Logger;
  readonly #nowMs: () => number;
  #leaveAtMs = Number.POSITIVE_INFINITY;
  #left = false;
  readonly #onLeave: ((refusal?: Unservable) => void)[] = [];

  constructor(log: Logger, nowMs: () => number) {
    this.#log = log;
    this.#nowMs = nowMs;
  }

  /**
   * Registers a callback that runs once, when the member must stop. If there is a refusal, no request is answered after
   * it.
   */
  whenLeaving(listener: (refusal?: Unservable) => void): void {
    this.#onLeave.push(listener);
  }

  /** This member has applied its own removal. */
  removedSelf(): void {
    this.#leaveAtMs = Math.min(this.#leaveAtMs, this.#nowMs() + lingerMs);
  }

  /** A peer answered that this member was removed. */
  removedByPeer(): void {
    this.#leave();
  }

  /** This server version must not serve the member's data. */
  refuse(refusal: Unservable): void {
    if (this.#left) return;
    this.#left = true;
    for (const listener of this.#onLeave) listener(refusal);
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#leaveAtMs) this.#leave();
  }

  #leave(): void {
    if (this.#left) return;
    this.#left = true;
    this.#log.warn('server error', { error: 'the member has been permanently removed from the cluster' });
    this.#log.warn('data-dir used by this member must be removed');
    for (const listener of this.#onLeave) listener();
  }
}
