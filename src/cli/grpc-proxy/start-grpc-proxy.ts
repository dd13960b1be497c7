/** Starts the gRPC proxy and runs it until the process is signaled. */
import { readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { allowAllGuard } from '../../auth/guard.js';
import { splitHostPort, urlOf } from '../../base/addresses/urls.js';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { ClientCounters } from '../../base/metrics/counters.js';
import { Channel } from '../../client/channel/channel.js';
import type { ChannelOptions } from '../../client/channel/options.js';
import { connect } from '../../client/connect.js';
import { srvEndpoints } from '../../client/srv-endpoints.js';
import { authService } from '../../gen/api.js';
import { ensureSelfSigned } from '../../host/credentials/auto-tls.js';
import { openLogger } from '../../host/logging/open-logger.js';
import { exitOnUncaughtError } from '../../host/process/crash.js';
import { limitGarbage } from '../../host/process/garbage-limit.js';
import { trackConnectionBytes, trackMemoryLimit } from '../../host/process/memory-limit.js';
import { notifyReady } from '../../host/process/notify-init.js';
import { fdLimit, ProcessWatch } from '../../host/process/process-stats.js';
import { stopOnSignals } from '../../host/process/signals.js';
import { type DebugDeps, debugRoutes } from '../../http/debug/debug-pages.js';
import { processFamilies } from '../../http/metrics/process-metrics.js';
import type { Routes } from '../../http/router.js';
import { addressOfUrl, resolveAddress } from '../../net/address.js';
import { createLimiters } from '../../net/connection-limiter.js';
import { resolver } from '../../net/dns/resolver.js';
import { systemSrv } from '../../net/srv-records.js';
import { commonNameIn } from '../../net/tls/certificate-files.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import { GrpcProxy } from '../../proxy/grpc/grpc-proxy.js';
import { upstreamLimits } from '../../proxy/grpc/upstream.js';
import { WatcherMemory } from '../../proxy/grpc/watch/watcher-memory.js';
import { OwnAddress } from '../../proxy/tcp/own-address.js';
import type { FlagValues, Output } from '../command-tree.js';
import { defaultLogSettings } from '../server/settings/log-settings.js';
import { spaceOutFullCollections } from '../server/startup/engine-tuning.js';
import { type GrpcProxySettings, readGrpcProxySettings } from './grpc-proxy-settings.js';

/** Returns 0 once the proxy is running, or 1 if it fails to start. */
export async function startGrpcProxy(flags: FlagValues, output: Output): Promise<number> {
  const settings = readGrpcProxySettings(flags);
  if (!settings.ok) {
    output.err(`${settings.why}\n`);
    return 1;
  }
  const log = openLogger({ ...defaultLogSettings, level: settings.value.isDebug ? 'debug' : 'info' });
  exitOnUncaughtError(log);
  for (const warning of settings.value.warnings) log.warn(warning);
  try {
    await run(settings.value, log);
    return 0;
  } catch (cause) {
    output.err(`${errorText(cause)}\n`);
    return 1;
  }
}

async function run(settings: GrpcProxySettings, log: Logger): Promise<void> {
  const { listenAddr, metricsAddr, upstreamTls, advertised, clientLimits, hasPprof } = settings;
  const listenTls = listenTlsOf(settings, log);
  const memoryLimitBytes = trackMemoryLimit();
  const connectionBytes = trackConnectionBytes();
  const watchers: WatcherMemory = new WatcherMemory(memoryLimitBytes, () => clientBytes());
  const { clients: connections, clientBytes } = createLimiters({
    limit: fdLimit(),
    files: () => 0,
    memoryLimitBytes,
    memoryBytes: () => connectionBytes() - watchers.borrowedBytes,
    isSecure: listenTls !== undefined,
    // The proxy's other budgets leave no slack for the output that every connection may hold.
    connectionBytesMin: (listenTls === undefined ? 32 : 128) << 10,
    counters: new ClientCounters(),
    log,
    nowMs: () => performance.now(),
  });
  const watch = new ProcessWatch({ clientConnections: () => connections.count, waitingPasswords: () => 0 });
  const channel = new Channel({ ...(await endpointsOf(settings, log)), ...upstreamOf(settings, log) }, upstreamLimits);
  await Promise.all(channel.endpoints.map((endpoint) => rejectLoop(endpoint, listenAddr)));
  const { minTimeMs, intervalMs, timeoutMs, streamsMax } = clientLimits;
  spaceOutFullCollections(memoryLimitBytes);
  limitGarbage(memoryLimitBytes);
  const proxy = new GrpcProxy({
    ...settings,
    memoryLimitBytes,
    watchers,
    channel,
    dialing: new SecureDialing(upstreamTls ?? {}, log),
    limits: {
      concurrentStreamsMax: streamsMax,
      keepalive: { permitWithoutStream: false, minTimeMs, intervalMs, timeoutMs },
    },
    connections,
    pages: hasPprof ? await pprofRoutes(watch, channel) : new Map(),
    self: advertised === '' ? undefined : connect(advertised, { tls: listenTls, log }),
    families: () => processFamilies(watch.stats()),
    log,
  });
  stopOnSignals(log, async () => {
    await proxy.close();
    watch.close();
  });
  await proxy.listen(urlOf(listenTls === undefined ? 'http' : 'https', listenAddr), listenTls);
  log.info('listening for gRPC proxy client requests', { address: listenAddr });
  if (metricsAddr !== '') {
    await proxy.listenForMetrics(metricsAddr, metricsAddr.startsWith('https:') ? listenTls : undefined);
    log.info('gRPC proxy listening for metrics', { address: metricsAddr });
  }
  log.info('started gRPC proxy', { address: listenAddr });
  notifyReady(log, process.env);
}

async function pprofRoutes({ argv, gzip }: ProcessWatch, channel: Channel): Promise<Routes> {
  const { V8Profiler } = await import('../../host/process/profiler.js');
  const profiler = new V8Profiler(({ url, lineNumber }) => ({ url, lineNumber }));
  // Heap profiles expose clients' credentials, so only root may fetch them. Listing users tests for that role.
  const askCluster: DebugDeps['verifyRoot'] = (token = '', done) =>
    void channel.call(authService.userList, {}, { token }).then(
      () => done(undefined),
      (cause: unknown) => done(errorText(cause)),
    );
  return debugRoutes({
    profiler,
    gzip,
    argv,
    verifyRoot: askCluster,
    guard: allowAllGuard,
    beforePause: (ready) => ready(),
  });
}

function listenTlsOf({ listenTls, autoTls, listenAddr }: GrpcProxySettings, log: Logger): TlsSettings | undefined {
  if (autoTls === undefined) return listenTls;
  const hosts = [splitHostPort(listenAddr)?.host ?? ''].filter(Boolean);
  const { tls, ...certificate } = autoTls;
  return { ...tls, ...ensureSelfSigned({ ...certificate, traffic: 'proxy', hosts }, log), isSelfSigned: true };
}

function upstreamOf(settings: GrpcProxySettings, log: Logger): ChannelOptions {
  const { upstreamTls: tls, syncIntervalMs, keepaliveTimeMs, keepaliveTimeoutMs } = settings;
  if (tls?.cert !== undefined) rejectCommonName(String(tls.cert));
  if (tls?.isSelfSigned === true)
    log.warn(
      '--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS certificates. This option should be enabled only for testing purposes.',
    );
  return { tls, syncIntervalMs, keepaliveTimeMs, keepaliveTimeoutMs, detectsHistoryReset: true, log };
}

/** Rejects a certificate with a common name, because members would treat every client without a token as that user. */
function rejectCommonName(path: string): void {
  const name = commonNameIn({ name: path, content: readFileSync(path) });
  if (name !== '') throw new Error(`cert has non empty Common Name (${name}): ${path}`);
}

/** Limits DNS lookups, so that one hanging name does not block startup. */
const lookupTimeoutMs = 1000;

/** Rejects an endpoint that is the proxy's own address, which would forward calls in a loop. */
async function rejectLoop(endpoint: string, listenAddr: string): Promise<void> {
  const [listening, { host, port }] = [addressOfUrl(urlOf('http', listenAddr)), addressOfUrl(endpoint)];
  if (port !== listening.port) return;
  const ownAddress = new OwnAddress((await resolveAddress(listening)).host, port);
  const found = await resolver()
    .addressesOf(host, AbortSignal.timeout(lookupTimeoutMs))
    .catch(() => []);
  if (found.some((address) => ownAddress.matches(address, port)))
    throw new Error(`endpoint ${endpoint} is the address of this proxy (${listenAddr})`);
}

async function endpointsOf(settings: GrpcProxySettings, log: Logger): Promise<ChannelOptions> {
  const { domain, srvName, isInsecure, endpoints } = settings;
  if (domain === '') return { endpoints };
  const found = (await srvEndpoints(domain, srvName)).map(({ url }) => url);
  log.info('discovered cluster from SRV', { 'srv-server': domain, endpoints: found });
  if (isInsecure) return { endpoints: found, srv: domain, srvName };
  const secure = found.filter((url) => url.startsWith('https:'));
  if (secure.length === 0)
    throw new Error(`no secure endpoints found in ${domain}: use --insecure-discovery to allow endpoints without TLS`);
  return { endpoints: secure, srv: domain, srvName, dns: secureDns };
}

/** A resolver that returns only TLS endpoints, so that later refreshes cannot add insecure ones. */
const secureDns: ChannelOptions['dns'] = {
  getServers: () => systemSrv.getServers(),
  resolveSrv: (name) => (name.startsWith('_etcd-client-ssl') ? systemSrv.resolveSrv(name) : Promise.resolve([])),
};
