/**
 * Notices that a member is starved of CPU, by a quota or by its neighbors: its ticks are late although it has hardly run.
 * A member that is merely busy does not count.
 */

export type StarvationTimes = { readonly tickMs: number; readonly windowMs: number };

/** Of one core, and of the ticks that were due. */
const cpuShareMax = 0.1;
const tickShareMax = 0.75;
/** A single pause spoils only one window. */
const windowsMin = 2;

export class Starvation {
  readonly #times: StarvationTimes;
  readonly #cpuMs: () => number;
  #window = { sinceMs: Number.NEGATIVE_INFINITY, cpuMs: 0, ticks: 0 };
  #starvedWindows = 0;
  #sinceMs = 0;

  constructor(times: StarvationTimes, cpuMs: () => number) {
    this.#times = times;
    this.#cpuMs = cpuMs;
  }

  /** When the starvation began, or undefined if there is none. */
  get sinceMs(): number | undefined {
    return this.#starvedWindows >= windowsMin ? this.#sinceMs : undefined;
  }

  tick(nowMs: number): void {
    const window = this.#window;
    const passedMs = nowMs - window.sinceMs;
    window.ticks++;
    if (passedMs < this.#times.windowMs) return;
    this.#window = { sinceMs: nowMs, cpuMs: this.#cpuMs(), ticks: 0 };
    const isLate = window.ticks * this.#times.tickMs < tickShareMax * passedMs;
    if (!isLate || this.#window.cpuMs - window.cpuMs >= cpuShareMax * passedMs) this.#starvedWindows = 0;
    else if (this.#starvedWindows++ === 0) this.#sinceMs = nowMs;
  }
}
