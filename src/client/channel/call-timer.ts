/**
 * A timer that runs, and keeps the process alive, only while calls are open.
 *
 * Idle connections therefore do not keep the process from exiting, as with Node's own HTTP client. An open stream, such
 * as a watch, counts as a call.
 *
 * The timer ticks fast while a response is pending, and slowly while there are only streams, which may stay open for
 * days.
 */
const fastMs = 25;
const slowMs = 500;
/** A tick visits every open call, so ticks are further apart while there are thousands. */
const callsPerMs = 50;
/** The timer slows down or stops after this many fast ticks without a call. */
const idleTicksMax = 40;

export interface CallTimerEvents {
  tick(): void;
  /** Called when the timer returns to its fast rate. Cached clock readings are stale by then. */
  onSpeedUp(wasStopped: boolean): void;
  /** Called when the timer stops after an idle period. */
  stopped?(): void;
}

export class CallTimer {
  readonly #events: CallTimerEvents;
  #timer: NodeJS.Timeout | undefined;
  /** 0 while the timer is stopped. */
  #intervalMs = 0;
  #calls = 0;
  #streams = 0;
  #idleTicks = 0;

  constructor(events: CallTimerEvents) {
    this.#events = events;
  }

  /** Registers an open call. */
  hold(isStream: boolean): void {
    if (isStream) this.#streams++;
    else this.#calls++;
    this.speedUp();
    if (this.#calls + this.#streams === 1) this.#timer?.ref();
  }

  /** Unregisters a call that has ended. */
  release(isStream: boolean): void {
    if (isStream) this.#streams--;
    else this.#calls--;
    if (this.#calls + this.#streams === 0) this.#timer?.unref();
  }

  /** Switches the timer to its fast rate. */
  speedUp(): void {
    this.#idleTicks = 0;
    if (this.#intervalMs === fastMs) return;
    const wasStopped = this.#intervalMs === 0;
    clearTimeout(this.#timer);
    this.#schedule(fastMs);
    this.#events.onSpeedUp(wasStopped);
  }

  #schedule(intervalMs: number): void {
    this.#intervalMs = intervalMs;
    const crowdedMs = Math.min(slowMs, (this.#calls + this.#streams) / callsPerMs);
    this.#timer = setTimeout(this.#tick, Math.max(intervalMs, crowdedMs));
    if (this.#calls + this.#streams === 0) this.#timer.unref();
  }

  readonly #tick = (): void => {
    this.#idleTicks = this.#calls > 0 ? 0 : this.#idleTicks + 1;
    const isIdle = this.#idleTicks >= idleTicksMax;
    if (isIdle && this.#streams === 0) {
      this.stop();
      return this.#events.stopped?.();
    }
    this.#schedule(isIdle ? slowMs : fastMs);
    this.#events.tick();
  };

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#intervalMs = 0;
  }
}
