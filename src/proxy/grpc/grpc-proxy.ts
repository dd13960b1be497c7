/**
 * etcd's gRPC proxy: it looks like a member to clients, and multiplexes their calls onto the cluster.
 *
 *     const proxy = new GrpcProxy({ channel, ... });
 *     await proxy.listen('http://127.0.0.1:23790');
 *     ...
 *     await proxy.close();
 *
 * Calls are passed on with the token of their client. The JSON gateway works on top, with the same methods.
 */
import { performance } from 'node:perf_hooks';
import { allowAllGuard } from '../../auth/guard.js';
import type { Logger } from '../../base/logger.js';
import { Counters } from '../../base/metrics/counters.js';
import { Etcd } from '../../client/etcd.js';
import { withAccess, withPageCheck } from '../../http/access.js';
import { nonGrpcHandler } from '../../http/http2.js';
import { Gateway } from '../../http/json/gateway.js';
import { createMethodCounters, grpcFamilies } from '../../http/metrics/grpc-metrics.js';
import { type Rows, rowFamilies } from '../../http/metrics/metric-rows.js';
import type { Family } from '../../http/metrics/metrics-text.js';
import { type Routes, router } from '../../http/router.js';
import type { NetAddress } from '../../net/address.js';
import type { ConnectionLimiter } from '../../net/connection-limiter.js';
import { Http1Server, http1Limits } from '../../net/http1/server.js';
import { inflaters } from '../../net/inflate.js';
import { Listener } from '../../net/listener.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import { tlsWarnings } from '../../net/tls/tls-warnings.js';
import { Turn } from '../../net/turn.js';
import { createGrpcServer, type GrpcServerOptions, grpcDefaults } from '../../wire/grpc/server.js';
import type { SlowCall } from '../../wire/grpc/slow-calls.js';
import { TransitBudget } from '../../wire/transit/budget.js';
import type { RangeCache } from './cache/range-cache.js';
import { httpRoutes } from './pages.js';
import { Registration, type RegistrationOptions } from './registration.js';
import { type ProxyServices, proxyServices, type ServiceOptions } from './services.js';
import type { WatchStats } from './watch/watch-method.js';

export interface GrpcProxyOptions extends ServiceOptions {
  /** Used to fetch the members' metrics over HTTP. */
  readonly dialing: SecureDialing;
  readonly limits: Partial<GrpcServerOptions>;
  /** Limits the number of client connections. */
  readonly connections?: ConnectionLimiter;
  /** Registers this proxy, so that other proxies can list it to their clients. */
  readonly resolver?: Pick<RegistrationOptions, 'prefix' | 'ttlSeconds'> | undefined;
  /** A client connected to this proxy's advertised address, if it has one. */
  readonly self: Etcd | undefined;
  /** Additional HTTP routes. */
  readonly pages?: Routes;
  /** The origins whose web pages may call. Default: those of the browser's own machine. */
  readonly cors?: readonly string[];
  /** Logs every unary call. */
  readonly logsCalls?: boolean;
  /** Metrics of the process. */
  readonly families: () => readonly Family[];
  readonly log: Logger;
}

/** etcd's proxy accepts requests of grpc-go's default size, even if `--max-send-bytes` would forward larger ones. */
const etcdReceivedBytesMax = 4 << 20;
const tickMs = 100;
/** The grace period for calls in flight at shutdown. */
const graceMs = 5_000;

export class GrpcProxy {
  readonly #options: GrpcProxyOptions;
  readonly #cluster: Etcd;
  readonly #registration: Registration | undefined;
  readonly #services: ProxyServices;
  readonly #gateway: Gateway;
  readonly #transit: TransitBudget;
  readonly #clientListener: Listener;
  readonly #metricsListener: Listener;
  readonly #timer: NodeJS.Timeout;

  constructor(options: GrpcProxyOptions) {
    const { channel, dialing, self, log, limits, connections, resolver, namespace, advertised } = options;
    this.#options = options;
    this.#cluster = new Etcd(channel);
    const turn = new Turn();
    const transit = new TransitBudget(options.memoryLimitBytes);
    this.#transit = transit;
    if (resolver !== undefined) {
      const namespaced = namespace === '' ? this.#cluster : this.#cluster.namespace(namespace);
      this.#registration = new Registration(namespaced, { ...resolver, address: advertised, log });
    }
    this.#services = proxyServices(options, this.#registration);
    const { methods } = this.#services;
    const counters = new Counters();
    const calls = {
      counters: createMethodCounters(counters, methods),
      traffic: counters.client,
      messageBytesMax: Math.max(etcdReceivedBytesMax, options.sentBytesMax),
      slow: {
        longerThanMs: options.logsCalls === true ? -1 : Number.POSITIVE_INFINITY,
        clock: () => performance.now(),
        onSlow: (call: SlowCall) => logCall(log, call),
      },
    };
    this.#gateway = new Gateway(methods, { ...calls, guard: allowAllGuard });
    const pages = httpRoutes({
      cluster: this.#cluster,
      proxy: self,
      members: { caller: channel, endpoints: () => channel.endpoints, dialing },
      families: () => [
        ...grpcFamilies(counters.methods, false),
        ...proxyFamilies(this.watches, this.#services.cache),
        ...options.families(),
      ],
    });
    const httpLimits = http1Limits(Math.max(grpcDefaults.messageBytesMax, options.sentBytesMax));
    const rules = { cors: options.cors ?? [], hostWhitelist: [] };
    // A proxy cannot tell whether the cluster has users.
    const state = { hasUsers: () => false, clientUrls: () => [advertised] };
    const routes = new Map([...pages, ...(options.pages ?? []), ['/v3/', this.#gateway.serve]]);
    const serveClients = withAccess(rules, state, log, router(routes));
    const plain = nonGrpcHandler(serveClients, httpLimits);
    const warnings = tlsWarnings(log, 'client');
    this.#clientListener = new Listener({ turn, warnings, ...(connections && { connections }) });
    this.#clientListener.serve({
      grpc: createGrpcServer(methods, { ...calls, plain, transit, inflate: inflaters, ...limits }),
      http1: new Http1Server(serveClients, httpLimits, turn, transit),
    });
    this.#metricsListener = new Listener({ turn, warnings, isPriority: true });
    this.#metricsListener.serve({
      http1: new Http1Server(withPageCheck(rules, state, log, router(pages)), httpLimits, turn),
    });
    this.#timer = setInterval(() => this.#tick(performance.now()), tickMs).unref();
  }

  /** The number of client watches and upstream watches. */
  get watches(): WatchStats {
    return this.#services.watch.stats();
  }

  /** Listens for clients on this URL. Rejects if listening fails. */
  listen(url: string, tls?: TlsSettings): Promise<NetAddress> {
    return this.#clientListener.listen({ url, tls });
  }

  /** Serves only metrics and health checks on this URL. */
  listenForMetrics(url: string, tls?: TlsSettings): Promise<NetAddress> {
    return this.#metricsListener.listen({ url, tls });
  }

  #tick(nowMs: number): void {
    this.#transit.tick(nowMs);
    this.#gateway.tick(nowMs);
    this.#services.callSlots.tick(nowMs);
    this.#services.watch.tick(nowMs);
    this.#services.keepAlive.tick(nowMs);
  }

  /** Stops the proxy. Calls in flight may finish, except for long-lived ones. */
  async close(): Promise<void> {
    this.#gateway.drain();
    await this.#registration?.close();
    await Promise.all([this.#clientListener.close(graceMs), this.#metricsListener.close(0)]);
    clearInterval(this.#timer);
    this.#services.watch.close();
    this.#services.keepAlive.close();
    for (const channel of this.#services.sideChannels) channel.close();
    await this.#options.self?.close();
    await this.#cluster.close();
  }
}

/** Logs a call. A streamed response is reported at its start and its end, so the first report is skipped. */
function logCall(log: Logger, { call, stage, tookMs, requestBytes, responseBytes, error }: SlowCall): void {
  if (stage === 'started') return;
  log.info('finished call', {
    method: call.path,
    peer: call.peer,
    took: `${tookMs.toFixed(3)}ms`,
    'request-size': requestBytes,
    'response-size': responseBytes,
    ...(error !== '' && { error }),
  });
}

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

/** The proxy's metrics: etcd's, plus our own. */
const proxyFamilies = (watches: WatchStats, cache: RangeCache): readonly Family[] => [
  ...rowFamilies(watches, watchRows),
  ...rowFamilies(cache, cacheRows),
];
