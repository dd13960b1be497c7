/**
 * A ring of samples: one row for each period of the wall clock, such as a second, and one column for each metric.
 *
 *     period    1000  1001  1002  1003        the clock stood still or the member was busy in 1002
 *     writes      45    44   NaN    46
 *
 * Rows are numbered by period, so that the samples of different members line up.
 */
export type SampleRow<Name extends string> = Readonly<Record<Name, number>>;

export interface SampleSeries<Name extends string> {
  /** The number of the last period: seconds or minutes since 1970. */
  readonly last: number;
  /** Oldest first. All arrays have the same length. */
  readonly columns: Readonly<Record<Name, readonly number[]>>;
}

export class Samples<Name extends string> {
  readonly #columns: ReadonlyMap<Name, Float64Array>;
  readonly #length: number;
  /** The first and the last period in the ring. */
  #first = 0;
  last = 0;

  constructor(names: readonly Name[], length: number) {
    this.#length = length;
    this.#columns = new Map(names.map((name) => [name, new Float64Array(length)]));
  }

  add(period: number, row: SampleRow<Name>): void {
    // Discard the old rows if the clock was set back, or jumped ahead by more than the ring holds.
    if (this.last === 0 || period <= this.last || period - this.last > this.#length) this.#first = period;
    else for (let missed = this.last + 1; missed < period; missed++) this.#write(missed, undefined);
    this.#write(period, row);
    this.last = period;
  }

  /** Returns up to `count` of the latest rows. */
  newest(count: number): SampleSeries<Name> {
    const { last } = this;
    const stored = last === 0 ? 0 : Math.min(last - this.#first + 1, this.#length);
    const from = last - Math.min(count, stored) + 1;
    const columns = {} as Record<Name, readonly number[]>;
    for (const [name, ring] of this.#columns) {
      columns[name] = Array.from({ length: last - from + 1 }, (_, i) => ring[(from + i) % this.#length] as number);
    }
    return { last, columns };
  }

  #write(period: number, row: SampleRow<Name> | undefined): void {
    for (const [name, ring] of this.#columns) ring[period % this.#length] = row?.[name] ?? Number.NaN;
  }
}
