/** The proxy's metrics. Names, labels and buckets are etcd's. */
import { exponentialBuckets, HistogramVec } from '../../base/metrics/histogram.js';
import type { Family, Sample } from '../../http/metrics/metrics-text.js';

export type DropReason = 'zero_endpoints' | 'failed_sending_request' | 'failed_getting_response';

const firstBucketSeconds = 0.0005;
/** Other methods share one label, because clients can invent any number of them. */
const methods = new Set(['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'PATCH']);
const labelOf = (method: string): string => (methods.has(method) ? method : 'other');

export class ProxyCounts {
  readonly #received = new Map<string, number>();
  readonly #handled = new Map<string, number>();
  readonly #dropped = new Map<string, number>();
  readonly #seconds = new HistogramVec<string>(exponentialBuckets(firstBucketSeconds, 13));

  received(method: string): void {
    add(this.#received, labelOf(method));
  }

  handled(method: string, status: number, seconds: number): void {
    add(this.#handled, `${labelOf(method)} ${status}`);
    this.#seconds.of(labelOf(method)).observe(seconds);
  }

  dropped(method: string, reason: DropReason): void {
    add(this.#dropped, `${labelOf(method)} ${reason}`);
  }

  families(): readonly Family[] {
    return [
      counter('requests', 'Counter requests incoming by method.', ['method'], this.#received),
      counter(
        'handled',
        'Counter of requests fully handled (by authoritative servers)',
        ['method', 'code'],
        this.#handled,
      ),
      counter('dropped', 'Counter of requests dropped on the proxy.', ['method', 'proxying_error'], this.#dropped),
      {
        name: 'etcd_proxy_handling_duration_seconds',
        help: 'Bucketed histogram of handling time of successful events (non-watches), by method (GET/PUT etc.).',
        type: 'histogram',
        samples: () => [...this.#seconds.entries()].map(([method, histogram]) => [{ method }, histogram] as const),
      },
    ];
  }
}

function add(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

/** Each key of `counts` is a space-separated list of label values. */
function counter(name: string, help: string, labels: readonly string[], counts: ReadonlyMap<string, number>): Family {
  const samples = () =>
    [...counts].map(([key, count]): Sample => {
      const values = key.split(' ');
      return [Object.fromEntries(labels.map((label, i) => [label, values[i] ?? ''])), count];
    });
  return { name: `etcd_proxy_${name}_total`, help, type: 'counter', samples };
}
