/** Keys and leases that the client is removing. Often nobody waits for that, so the client does when it is closed. */

import { abortable } from '../abortable.js';
import { signalOf } from '../time-limit.js';
import { disposalMsMax } from './lease.js';

export class Removals {
  readonly #running = new Set<Promise<void>>();

  add(removal: Promise<void>): void {
    const forget = () => this.#running.delete(removal);
    this.#running.add(removal);
    removal.then(forget, forget);
  }

  /** Resolves when those that are running have ended, or after a moment. Undefined if there are none. */
  finished(): Promise<unknown> | undefined {
    if (this.#running.size === 0) return undefined;
    return abortable(Promise.allSettled(this.#running), signalOf({ timeoutMs: disposalMsMax })).catch(() => {});
  }
}
