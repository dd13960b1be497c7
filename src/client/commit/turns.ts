/**
 * Lets one client's conflicting writes of a key retry one at a time. If they all retried at once, only one would win
 * each round, and N writes would send N²/2 requests.
 *
 * Turns only save requests. Each write is still conditional, so two that overlap do no harm.
 */
import { abortable } from '../abortable.js';
import { isTransient } from '../retry.js';

/** After this long, the next turn starts anyway, because a turn may run a callback that waits for a later one. */
const turnMsMax = 1000;

export class Turns {
  /** For each key whose turn is taken, the functions that start the waiting turns, oldest first. */
  readonly #waiting = new Map<string, Set<() => void>>();

  /** Runs `work` after the earlier turns of `id`. `signal` ends only the wait. */
  async take<Result>(id: string, signal: AbortSignal | undefined, work: () => Promise<Result>): Promise<Result> {
    const earlier = this.#waiting.get(id);
    const waiting = earlier ?? new Set();
    let hasPassed = false;
    const pass = (count = 1) => {
      if (hasPassed) return;
      hasPassed = true;
      if (waiting.size === 0 && this.#waiting.get(id) === waiting) this.#waiting.delete(id);
      for (const start of waiting) {
        if (count-- === 0) break;
        waiting.delete(start);
        start();
      }
    };
    if (earlier === undefined) this.#waiting.set(id, waiting);
    else await abortable(new Promise<void>((start) => waiting.add(start)), signal, () => pass());
    const timer = setTimeout(pass, turnMsMax);
    try {
      return await work();
    } catch (cause) {
      // In an outage, start all turns, or each would wait for the timeouts of all those before it.
      if (isTransient(cause)) {
        hasPassed = false;
        pass(waiting.size);
      }
      throw cause;
    } finally {
      clearTimeout(timer);
      pass();
    }
  }
}
