/** The proxy's metrics: etcd's, plus our own. */
import { areaFamilies, type Rows } from '../../http/metrics/metric-rows.js';
import type { Family } from '../../http/metrics/metrics-text.js';
import type { RangeCache } from './cache/range-cache.js';
import type { WatchStats } from './watch/watch-method.js';

const watchRows: Rows<WatchStats> = [
  [
    'etcd_grpc_proxy_watchers_coalescing_total',
    'gauge',
    'joinedWatchers',
    'Total number of current watchers coalescing',
  ],
  ['etcd_grpc_proxy_events_coalescing_total', 'counter', 'joinedResponses', 'Total number of events coalescing'],
  ['quorate_grpc_proxy_watchers', 'gauge', 'watchers', 'Number of client watches.'],
  ['quorate_grpc_proxy_upstream_watchers', 'gauge', 'feeds', 'Number of upstream watches.'],
  ['quorate_grpc_proxy_window_bytes', 'gauge', 'windowBytes', 'Memory used by events that clients may still need.'],
];

const cacheRows: Rows<RangeCache> = [
  ['etcd_grpc_proxy_cache_keys_total', 'gauge', 'size', 'Total number of keys/ranges cached'],
  ['etcd_grpc_proxy_cache_hits_total', 'gauge', 'hits', 'Total number of cache hits'],
  ['etcd_grpc_proxy_cache_misses_total', 'gauge', 'misses', 'Total number of cache misses'],
];

export const proxyFamilies = (watches: WatchStats, cache: RangeCache): readonly Family[] => [
  ...areaFamilies(watches, watchRows),
  ...areaFamilies(cache, cacheRows),
];
