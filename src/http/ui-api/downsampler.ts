/**
 * The metrics of a longer time, such as a day. Each row is made of those of a few seconds, so there are as many rows as for
 * the last ten minutes, and memory stays flat.
 */
import { type Columns, Samples } from './samples.js';
import { type MetricName, recorded } from './views.js';

/** The worst counts, so that a short trouble is still seen. */
const highest = new Set<MetricName>(['writeP99', 'readP99', 'syncP99', 'commitP99', 'leads']);
const newest = new Set<MetricName>(['sizeBytes', 'revision', 'compacted', 'term']);

export class Downsampler {
  readonly periodSeconds: number;
  readonly samples: Samples<MetricName>;
  /** The seconds of the present period. */
  #rows: Columns<MetricName>[] = [];

  constructor(periodSeconds: number, length: number) {
    this.periodSeconds = periodSeconds;
    this.samples = new Samples(recorded, length);
  }

  add(second: number, row: Columns<MetricName>): void {
    const period = Math.floor(second / this.periodSeconds);
    this.#rows.push(row);
    if (period === this.samples.last) return;
    this.samples.add(period, joined(this.#rows));
    this.#rows = [];
  }
}

function joined(rows: readonly Columns<MetricName>[]): Columns<MetricName> {
  const joint = {} as Record<MetricName, number>;
  for (const name of recorded)
    joint[name] = joinedValue(
      name,
      rows.map((row) => row[name]).filter((value) => !Number.isNaN(value)),
    );
  return joint;
}

function joinedValue(name: MetricName, values: readonly number[]): number {
  if (newest.has(name)) return values.at(-1) ?? Number.NaN;
  if (values.length === 0) return Number.NaN;
  if (highest.has(name)) return Math.max(...values);
  const sum = values.reduce((all, value) => all + value, 0);
  return name === 'failures' ? sum : sum / values.length;
}
