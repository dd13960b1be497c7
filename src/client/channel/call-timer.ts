/**
 * A timer that runs only while there are calls. As long as there are, it keeps the process alive.
 *
 * So a process ends by itself when nothing is left but idle connections, as with the connections that Node's own HTTP
 * client keeps. An open stream, for example of a watch or a lease, is a call.
 *
 * It beats fast while somebody waits for a response, and slowly while there are only streams, which may stay open for
 * days.
 */
const fastMs = 25;
const slowMs = 500;
/** After this many fast beats without a call, it slows down or stops. Calls that follow each other keep it going. */
const calmBeatsMax = 40;

export interface CallTimerEvents {
  beat(): void;
  /** The timer beats fast again, after it was slow or had stopped. Meanwhile, clocks have fallen behind. */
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

  /** A call begins. */
  hold(isStream: boolean): void {
    if (isStream) this.#streams++;
    else this.#calls++;
    this.quicken();
    if (this.#calls + this.#streams === 1) this.#timer?.ref();
  }

  /** A call has ended. */
  release(isStream: boolean): void {
    if (isStream) this.#streams--;
    else this.#calls--;
    if (this.#calls + this.#streams === 0) this.#timer?.unref();
  }

  /** Something is about to happen. */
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
