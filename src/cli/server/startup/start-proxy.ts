/** Starts a proxy for the v2 API from the program's configuration. */
import { performance } from 'node:perf_hooks';
import type { Logger } from '../../../base/logger.js';
import { ClientCounters } from '../../../base/metrics/counters.js';
import { lookUpBothSchemes } from '../../../client/srv-endpoints.js';
import { initialMembers } from '../../../cluster/initial.js';
import { clusterAtUrl } from '../../../host/bootstrap/discovery/by-url.js';
import { asListenerError } from '../../../host/listener-error.js';
import { limitGarbage } from '../../../host/process/garbage-limit.js';
import { trackConnectionBytes, trackMemoryLimit } from '../../../host/process/memory-limit.js';
import { fdLimit, ProcessWatch } from '../../../host/process/process-stats.js';
import { processFamilies } from '../../../http/metrics/process-metrics.js';
import { createLimiters } from '../../../net/connection-limiter.js';
import { Http1Server, http1Limits } from '../../../net/http1/server.js';
import { Listener } from '../../../net/listener.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { hasCertificate, type TlsSettings } from '../../../net/tls/tls-settings.js';
import { tlsWarnings } from '../../../net/tls/tls-warnings.js';
import { Turn } from '../../../net/turn.js';
import { Ticker } from '../../../net/wake-ups.js';
import { ClusterFile } from '../../../proxy/http/cluster-file.js';
import { HttpProxy } from '../../../proxy/http/http-proxy.js';
import { TransitBudget } from '../../../wire/transit/budget.js';
import type { RunningMember } from '../launch.js';
import type { Config } from '../options.js';
import { urlDiscoveryOf } from '../settings/discovery.js';
import { tlsOf } from '../settings/tls.js';
import { keepNewObjectsYoung } from './engine-tuning.js';

const stopTimeoutMs = 5000;

export async function startProxy(config: Config, log: Logger): Promise<RunningMember> {
  log.info('v2 API proxy starting');
  keepNewObjectsYoung();
  const tls = tlsOf(config, log);
  const file = new ClusterFile(config.dataDir);
  const peers = new SecureDialing(tls.peer, log);
  const turn = new Turn();
  const memoryLimitBytes = trackMemoryLimit();
  limitGarbage(memoryLimitBytes);
  const transit = new TransitBudget(memoryLimitBytes);
  const ticker = new Ticker(200, () => transit.tick(performance.now())).unref();
  const { clients: connections } = createLimiters({
    limit: fdLimit(),
    // Reserve one descriptor per client for its upstream connection.
    files: () => connections.count,
    memoryLimitBytes,
    memoryBytes: trackConnectionBytes(),
    isSecure: hasCertificate(tls.client),
    counters: new ClientCounters(),
    log,
    nowMs: () => performance.now(),
  });
  const watch = new ProcessWatch({ clientConnections: () => connections.count, waitingPasswords: () => 0 });
  const proxy = new HttpProxy({
    peerUrls: await peerUrlsOf(config, file, log),
    file,
    dialing: { peers, clients: new SecureDialing(upstreamTls(config, tls), log) },
    timeouts: {
      dialMs: config.proxyDialTimeoutMs,
      writeMs: config.proxyWriteTimeoutMs,
      readMs: config.proxyReadTimeoutMs,
    },
    peerDialMs: config.proxyDialTimeoutMs,
    failureWaitMs: config.proxyFailureWaitMs,
    refreshMs: config.proxyRefreshIntervalMs,
    isReadonly: config.proxy === 'readonly',
    rules: { cors: config.cors, hostWhitelist: config.hostWhitelist },
    families: () => processFamilies(watch.stats()),
    log,
  });
  const listener = new Listener({ turn, connections, warnings: tlsWarnings(log, 'client') });
  const stop = async () => {
    await listener.close(stopTimeoutMs);
    ticker.stop();
    proxy.close();
    watch.close();
  };
  try {
    for (const url of config.listenClientUrls) await asListenerError(() => listener.listen({ url, tls: tls.client }));
  } catch (cause) {
    await stop();
    throw cause;
  }
  await proxy.refresh();
  // Raise the body limit from 2x to 3x the request size, because URL encoding can triple a v2 form.
  const limits = http1Limits(1.5 * config.maxRequestBytes);
  listener.serve({ http1: new Http1Server(proxy.serve, limits, turn, transit) });
  for (const host of config.listenClientUrls) log.info('v2 proxy started listening on client requests', { host });
  return { ready: Promise.resolve(true), stopped: new Promise(() => {}), stop };
}

/**
 * The settings for dialing client URLs. As in etcd, the peer certificate stands in for a missing `--cert-file`, and
 * `--auto-tls` means that the members sign their own certificates too. Unlike in etcd, `--trusted-ca-file` always applies.
 */
function upstreamTls({ certFile, autoTls }: Config, { client, peer }: ReturnType<typeof tlsOf>): TlsSettings {
  if (certFile !== '') return client;
  if (client.ca === undefined && !autoTls) return peer;
  const { cert, key } = hasCertificate(peer) ? peer : client;
  const { clientCert, clientKey } = client.clientCert === undefined ? peer : client;
  return { ...client, cert, key, clientCert, clientKey, isSelfSigned: client.ca === undefined };
}

/** Returns the cluster's peer URLs. The saved cluster file takes precedence over the flags, because it is more recent. */
async function peerUrlsOf(config: Config, file: ClusterFile, log: Logger): Promise<readonly string[]> {
  const saved = file.read();
  if (saved !== undefined) {
    log.info('proxy using peer URLS from cluster file', { 'peer-urls': saved, 'cluster-file': file.path });
    return saved;
  }
  const urls = config.discoverySrv === '' ? urlsIn(await initialClusterOf(config, log)) : await urlsInDns(config);
  log.info('proxy using peer URLS', { 'peer-urls': urls });
  return urls;
}

const initialClusterOf = async (config: Config, log: Logger): Promise<string> =>
  config.discovery === '' ? config.initialCluster : clusterAtUrl(urlDiscoveryOf(config), log);

function urlsIn(initialCluster: string): readonly string[] {
  const members = initialMembers(initialCluster, 'proxy');
  if (!members.ok) throw new Error(members.why);
  return members.value.flatMap(({ peerUrls }) => peerUrls).sort();
}

async function urlsInDns({ discoverySrv, discoverySrvName }: Config): Promise<readonly string[]> {
  const { endpoints, failures } = await lookUpBothSchemes('etcd-server', discoverySrv, discoverySrvName);
  if (endpoints.length === 0) throw new Error(`error setting up initial cluster: ${failures}`);
  return endpoints.map(({ url }) => url);
}
