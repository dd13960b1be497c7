/**
 * Downsamples metrics for a longer time range, such as a day. Each row aggregates several seconds, so every range has
 * the same number of rows and memory use is constant.
 */
import { type SampleRow, Samples } from './samples.js';
import { type MetricName, metricNames } from './views.js';

/** These metrics keep their maximum, so that short spikes stay visible. */
const maxMetrics = new Set<MetricName>(['writeP99', 'readP99', 'syncP99', 'commitP99', 'leads']);
const lastValueMetrics = new Set<MetricName>(['sizeBytes', 'revision', 'compacted', 'term', 'leaderTerm']);

export class Downsampler {
  readonly periodSeconds: number;
  readonly samples: Samples<MetricName>;
  /** The per-second rows of the current period. */
  #rows: SampleRow<MetricName>[] = [];

  constructor(periodSeconds: number, length: number) {
    this.periodSeconds = periodSeconds;
    this.samples = new Samples(metricNames, length);
  }

  add(second: number, row: SampleRow<MetricName>): void {
    const period = Math.floor(second / this.periodSeconds);
    this.#rows.push(row);
    if (period === this.samples.last) return;
    this.samples.add(period, aggregate(this.#rows));
    this.#rows = [];
  }
}

function aggregate(rows: readonly SampleRow<MetricName>[]): SampleRow<MetricName> {
  const result = {} as Record<MetricName, number>;
  for (const name of metricNames)
    result[name] = aggregateValue(
      name,
      rows.map((row) => row[name]).filter((value) => !Number.isNaN(value)),
    );
  return result;
}

function aggregateValue(name: MetricName, values: readonly number[]): number {
  if (lastValueMetrics.has(name)) return values.at(-1) ?? Number.NaN;
  if (values.length === 0) return Number.NaN;
  if (maxMetrics.has(name)) return Math.max(...values);
  const sum = values.reduce((all, value) => all + value, 0);
  return name === 'failures' ? sum : sum / values.length;
}
