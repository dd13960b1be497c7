/** A timer that slows down when there is no work, so that an idle process rarely wakes up. */
import { alignedDelayMs } from './wake-ups.js';

export class IdleTicker {
  /** The delay that the timer was last set to. */
  delayMs = 0;
  readonly #busyMs: number;
  readonly #idleMs: number;
  readonly #tick: () => boolean;
  #timer: NodeJS.Timeout | undefined;
  #isBusy = false;

  /** `tick` returns whether it must be called again after `busyMs`. The timer does not keep the process running. */
  constructor(intervals: { readonly busyMs: number; readonly idleMs: number }, tick: () => boolean) {
    this.#busyMs = intervals.busyMs;
    this.#idleMs = intervals.idleMs;
    this.#tick = tick;
  }

  /** Makes the next tick come within `busyMs`. */
  wake(): void {
    if (!this.#isBusy) this.#schedule(true);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#isBusy = false;
  }

  #schedule(isBusy: boolean): void {
    clearTimeout(this.#timer);
    this.#isBusy = isBusy;
    this.delayMs = alignedDelayMs(isBusy ? this.#busyMs : this.#idleMs);
    this.#timer = setTimeout(() => this.#schedule(this.#tick()), this.delayMs).unref();
  }
}
