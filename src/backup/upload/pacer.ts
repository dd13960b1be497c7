/**
 * Throttles the uploader, so that it does not delay requests on a machine without a spare core. While on schedule, it
 * pauses between slices and writes smaller files, because each is compressed in one step. Throttling stops when it
 * falls behind.
 */
import { getPriority, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

const workMs = 0.4;
const pauseMs = 2;
/** This niceness gets a sixth of a contended core. With less, the uploader might never catch up under full load. */
const niceness = 7;

export function lowerThreadPriority(): void {
  // Only Linux has per-thread priorities.
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(19, getPriority() + niceness));
  } catch {
    // A sandbox may forbid changing the priority.
  }
}

export class Pacer {
  #untilMs = 0;
  #resumedMs = 0;

  throttleFor(ms: number): void {
    this.#untilMs = performance.now() + ms;
  }

  readonly canThrottle = (): boolean => performance.now() < this.#untilMs;

  readonly pause = async (): Promise<void> => {
    const nowMs = performance.now();
    if (nowMs >= this.#untilMs || nowMs - this.#resumedMs < workMs) return;
    await sleep(pauseMs);
    this.#resumedMs = performance.now();
  };
}
