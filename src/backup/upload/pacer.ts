/**
 * Spreads the work of one round over time. On a machine without a spare core, a burst would take the CPU from requests for
 * hundreds of milliseconds. A lower priority could starve the backup, whereas pauses end when it falls behind.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const workMs = 0.4;
const pauseMs = 2;

export class Pacer {
  #untilMs = 0;
  #resumedMs = 0;

  /** Pauses are allowed for this long from now. */
  allow(ms: number): void {
    this.#untilMs = performance.now() + ms;
  }

  readonly pause = async (): Promise<void> => {
    const nowMs = performance.now();
    if (nowMs >= this.#untilMs || nowMs - this.#resumedMs < workMs) return;
    await sleep(pauseMs);
    this.#resumedMs = performance.now();
  };
}
