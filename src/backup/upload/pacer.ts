/**
 * Keeps backups out of the way of requests on a machine without a spare core. While a round has time, it pauses between
 * slices of work and writes smaller files, because each is compressed in one piece. Both end when it falls behind.
 */
import { getPriority, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

const workMs = 0.4;
const pauseMs = 2;
/** Leaves a sixth of a shared core. With less, the backup could fall behind a saturated member for good. */
const niceness = 7;

export function lowerThreadPriority(): void {
  // Elsewhere, a priority belongs to the whole process.
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(19, getPriority() + niceness));
  } catch {
    // A sandbox may forbid it.
  }
}

export class Pacer {
  #untilMs = 0;
  #resumedMs = 0;

  /** Pauses are allowed for this long from now. */
  allow(ms: number): void {
    this.#untilMs = performance.now() + ms;
  }

  readonly hasTime = (): boolean => performance.now() < this.#untilMs;

  readonly pause = async (): Promise<void> => {
    const nowMs = performance.now();
    if (nowMs >= this.#untilMs || nowMs - this.#resumedMs < workMs) return;
    await sleep(pauseMs);
    this.#resumedMs = performance.now();
  };
}
