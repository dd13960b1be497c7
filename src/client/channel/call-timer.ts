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
/** The timer slows down or stops after this many fast ticks without a call. */
const calmBeatsMax = 40;

export interface CallTimerEvents {
  beat(): void;
  /** Called when the timer returns to its fast rate. Cached clock readings are stale by then. */
  quickened(hadStopped: boolean): void;
  /** The timer has stopped, because there have been no calls for a while. */
  rested?(): void;
}

export class CallTimer {
  readonly #events: CallTimerEvents;
  #timer: NodeJS.Timeout | undefined;
  /** 0 while the timer is stopped. */
  #everyMs = 0;
  #calls = 0;
  #streams = 0;
  #calmBeats = 0;

  constructor(events: CallTimerEvents) {
    this.#events = events;
  }

  /** Registers an open call. */
  hold(isStream: boolean): void {
    if (isStream) this.#streams++;
    else this.#calls++;
    this.quicken();
    if (this.#calls + this.#streams === 1) this.#timer?.ref();
  }

  /** Unregisters a call that has ended. */
  release(isStream: boolean): void {
    if (isStream) this.#streams--;
    else this.#calls--;
    if (this.#calls + this.#streams === 0) this.#timer?.unref();
  }

  /** Switches the timer to its fast rate. */
  quicken(): void {
    this.#calmBeats = 0;
    if (this.#everyMs === fastMs) return;
    const hadStopped = this.#everyMs === 0;
    clearTimeout(this.#timer);
    this.#wait(fastMs);
    this.#events.quickened(hadStopped);
  }

  #wait(everyMs: number): void {
    this.#everyMs = everyMs;
    this.#timer = setTimeout(this.#tick, everyMs);
    if (this.#calls + this.#streams === 0) this.#timer.unref();
  }

  readonly #tick = (): void => {
    this.#calmBeats = this.#calls > 0 ? 0 : this.#calmBeats + 1;
    const isCalm = this.#calmBeats >= calmBeatsMax;
    if (isCalm && this.#streams === 0) {
      this.stop();
      return this.#events.rested?.();
    }
    this.#wait(isCalm ? slowMs : fastMs);
    this.#events.beat();
  };

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#everyMs = 0;
  }
}
