/**
 * Coalesces periodic timers. A process that wakes from sleep finds the processor's caches cold, which costs more than
 * the work of most timers.
 *
 * Timers whose interval is a multiple of 100 ms all fire at the same points in time, together with the heartbeat.
 */
import { performance } from 'node:perf_hooks';

const stepMs = 100;

const clockOffsetMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();
/** The clock of Node's timers, which counts whole milliseconds. */
const timerNowMs = () => Math.floor(performance.now() + clockOffsetMs);

let sharedOriginMs = timerNowMs();

/** Returns `intervalMs`, adjusted by at most 50 ms so that the timer fires on a shared wake-up. */
export function alignedDelayMs(intervalMs: number, originMs = sharedOriginMs): number {
  if (intervalMs === 0 || intervalMs % stepMs !== 0) return intervalMs;
  const lateMs = (timerNowMs() - originMs) % stepMs;
  return intervalMs - lateMs + (lateMs > stepMs / 2 ? stepMs : 0);
}

/** Like `setInterval`, but on the shared wake-ups. */
export class Ticker {
  readonly #intervalMs: number;
  readonly #tick: () => void;
  readonly #originMs: number | undefined;
  #timer: NodeJS.Timeout;
  #isBackground = false;

  /**
   * With `setsPace`, which a member's heartbeat uses, the timer starts now and the other timers align to it. Members in
   * one process must not tick together, or their elections would often tie.
   */
  constructor(intervalMs: number, tick: () => void, { setsPace = false } = {}) {
    this.#intervalMs = intervalMs;
    this.#tick = tick;
    if (setsPace) this.#originMs = sharedOriginMs = timerNowMs();
    this.#timer = this.#schedule();
  }

  #schedule(): NodeJS.Timeout {
    const timer = setTimeout(this.#fire, alignedDelayMs(this.#intervalMs, this.#originMs));
    return this.#isBackground ? timer.unref() : timer;
  }

  readonly #fire = () => {
    this.#timer = this.#schedule();
    this.#tick();
  };

  /** Lets the process exit while this timer runs. */
  unref(): this {
    this.#isBackground = true;
    this.#timer.unref();
    return this;
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
