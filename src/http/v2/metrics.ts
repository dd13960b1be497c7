/** The metrics of the v2 store and of the requests for its keys. Names and meanings are those of etcd 3.4. */
import { exponentialBuckets, HistogramVec } from '../../base/metrics/histogram.js';
import type { RequestKind } from '../../v2/stats.js';
import type { V2Store } from '../../v2/store.js';
import type { Family, Sample } from '../metrics/metrics-text.js';

/** Counts key requests other than watches, by method. `QGET` is a read with `quorum=true`. */
export class KeyRequestMetrics {
  readonly started = new Map<string, number>();
  /** By method and status: `PUT 412`. */
  readonly failed = new Map<string, number>();
  readonly seconds = new HistogramVec<string>(exponentialBuckets(0.0005, 13));

  received(method: string): void {
    this.started.set(method, (this.started.get(method) ?? 0) + 1);
  }

  ended(method: string, status: number, seconds: number): void {
    if (status < 300) return this.seconds.of(method).observe(seconds);
    const key = `${method} ${status}`;
    this.failed.set(key, (this.failed.get(key) ?? 0) + 1);
  }
}

const writes: readonly (readonly [RequestKind, action: string])[] = [
  ['sets', 'set'],
  ['create', 'create'],
  ['update', 'update'],
  ['delete', 'delete'],
  ['compareAndSwap', 'compareAndSwap'],
  ['compareAndDelete', 'compareAndDelete'],
];

/** The v2 store's metrics. etcd dashboards query three of them even if v2 is disabled. */
export function storeFamilies({ stats, watchers }: Pick<V2Store, 'stats' | 'watchers'>): readonly Family[] {
  const reads = (): Sample[] => [
    [{ action: 'get' }, stats.total('gets') - stats.recursiveReads],
    [{ action: 'getRecursive' }, stats.recursiveReads],
  ];
  return [
    {
      name: 'etcd_debugging_store_reads_total',
      help: 'Total number of reads action by (get/getRecursive), local to this member.',
      type: 'counter',
      samples: () => nonZero(reads()),
    },
    {
      name: 'etcd_debugging_store_writes_total',
      help: 'Total number of writes (e.g. set/compareAndDelete) seen by this member.',
      type: 'counter',
      samples: () => nonZero(writes.map(([kind, action]) => [{ action }, stats.total(kind)])),
    },
    {
      name: 'etcd_debugging_store_expires_total',
      help: 'Total number of expired keys.',
      type: 'counter',
      samples: () => [[{}, stats.expired]],
    },
    {
      name: 'etcd_debugging_store_watch_requests_total',
      help: 'Total number of incoming watch requests (new or reestablished).',
      type: 'counter',
      samples: () => [[{}, stats.watchRequests]],
    },
    {
      name: 'etcd_debugging_store_watchers',
      help: 'Count of currently active watchers.',
      type: 'gauge',
      samples: () => [[{}, watchers.size]],
    },
  ];
}

export function keyRequestFamilies({ started, failed, seconds }: KeyRequestMetrics): readonly Family[] {
  return [
    {
      name: 'etcd_http_received_total',
      help: 'Counter of requests received into the system (successfully parsed and authd).',
      type: 'counter',
      samples: () => [...started].map(([method, count]) => [{ method }, count]),
    },
    {
      name: 'etcd_http_failed_total',
      help: 'Counter of handle failures of requests (non-watches), by method (GET/PUT etc.) and code (400, 500 etc.).',
      type: 'counter',
      samples: () =>
        [...failed].map(([key, count]) => {
          const [method = '', code = ''] = key.split(' ');
          return [{ method, code }, count];
        }),
    },
    {
      name: 'etcd_http_successful_duration_seconds',
      help: 'Bucketed histogram of processing time (s) of successfully handled requests (non-watches), by method (GET/PUT etc.).',
      type: 'histogram',
      samples: () => [...seconds.entries()].map(([method, histogram]) => [{ method }, histogram] as const),
    },
  ];
}

/** As in etcd, an action's series is omitted while it is zero. */
const nonZero = (samples: readonly Sample[]): readonly Sample[] => samples.filter(([, count]) => count > 0);
