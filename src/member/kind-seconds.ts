/** Durations of requests by kind, under etcd's names for the kinds. Each name is made only once. */
import { metricName } from '../apply/request-table.js';
import type { Done } from '../base/counters.js';
import type { Histogram, HistogramsBy } from '../base/histogram.js';

export class KindSeconds {
  readonly #by: HistogramsBy<Done>;
  readonly #done = new Map<number, Histogram>();
  readonly #failed = new Map<number, Histogram>();

  constructor(by: HistogramsBy<Done>) {
    this.#by = by;
  }

  observe(field: number, success: boolean, seconds: number): void {
    const row = success ? this.#done : this.#failed;
    let histogram = row.get(field);
    if (histogram === undefined) {
      histogram = this.#by.of(`${metricName(field)} ${success}`);
      row.set(field, histogram);
    }
    histogram.observe(seconds);
  }
}
