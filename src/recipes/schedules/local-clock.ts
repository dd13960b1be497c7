/** Converts between instants and wall-clock times in a time zone. A local time is represented as if it were UTC. */
const dayMs = 86_400_000;

export class LocalClock {
  readonly #format: Intl.DateTimeFormat;

  /** Throws if there is no such time zone. */
  constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en-US', {
      timeZone,
      hourCycle: 'h23',
      ...{ year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric', second: 'numeric' },
    });
  }

  /** The zone's offset from UTC at an instant. */
  offsetMs(timeMs: number): number {
    const { year, month, day, hour, minute, second } = Object.fromEntries(
      this.#format.formatToParts(timeMs).map(({ type, value }) => [type, Number(value)]),
    ) as Record<'year' | 'month' | 'day' | 'hour' | 'minute' | 'second', number>;
    return Date.UTC(year, month - 1, day, hour, minute, second) - Math.floor(timeMs / 1000) * 1000;
  }

  /**
   * Returns the instants that have this local time: two if daylight saving repeats it, and none if it is skipped. In
   * that case, `skipped` is when it would have occurred.
   */
  instantsOf(localMs: number): { readonly times: readonly number[]; readonly skipped?: number } {
    const before = this.offsetMs(localMs - dayMs);
    const after = this.offsetMs(localMs + dayMs);
    if (before === after) return { times: [localMs - before] };
    const times = [before, after].filter((offset) => this.offsetMs(localMs - offset) === offset);
    return times.length === 0
      ? { times: [], skipped: localMs - before }
      : { times: times.map((offset) => localMs - offset) };
  }
}
