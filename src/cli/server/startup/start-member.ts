/** Starts a member from the program's configuration. */

import { fileURLToPath } from 'node:url';
import { quotaBytesOf } from '../../../apply/quota.js';
import { errorText } from '../../../base/error-text.js';
import type { Logger } from '../../../base/logger.js';
import { fullBuffersBytes, recommendedBytesMin, sizesFor } from '../../../base/memory-plan.js';
import { printBytes } from '../../../base/text/go-text.js';
import { logFolderOf } from '../../../disk/data-dir/layout.js';
import { logExists } from '../../../disk/wal/wal.js';
import { bcryptCosts } from '../../../host/bcrypt-hash.js';
import { tokensOf } from '../../../host/credentials/auth-token.js';
import { startHost } from '../../../host/host.js';
import type { HostOptions } from '../../../host/host-options.js';
import { openAuditFile } from '../../../host/logging/audit-file.js';
import { loadDashboard } from '../../../host/page-files.js';
import { trackMemoryLimit, trackPageCache } from '../../../host/process/memory-limit.js';
import { QuotasFile } from '../../../host/quotas-file.js';
import { memberDefaults, requestDefaults } from '../../../member/config/options.js';
import { keepaliveDefaults } from '../../../wire/http2/keepalive.js';
import { sourceLine } from '../../bundle-lines.js';
import { type Origins, settingsOf } from '../config-file/config-text.js';
import { type FeatureName, featureEnabled, featureGates, featureNames } from '../feature-gates.js';
import type { RunningMember } from '../launch.js';
import { type Config, type OptionName, options } from '../options.js';
import { autoCompactionOf } from '../settings/auto-compaction.js';
import { backupOf } from '../settings/backup.js';
import { clusterOf } from '../settings/cluster.js';
import { localAddressOf } from '../settings/local-address.js';
import { readRotation } from '../settings/log-rotation.js';
import { quotaWarnings } from '../settings/quota-warnings.js';
import { replacementOf } from '../settings/replacement.js';
import { logTls, tlsOf } from '../settings/tls.js';
import { tracingOf } from '../settings/tracing.js';
import { startupErrors } from '../validation/startup-errors.js';
import { tuneCollector } from './engine-tuning.js';
import { startFields } from './start-fields.js';
import { startSummary } from './start-summary.js';

export async function startConfigured(config: Config, log: Logger, origins: Origins): Promise<RunningMember> {
  const errors = startupErrors(config);
  if (errors.length > 0) throw new Error(errors.join('\n'));
  const limit = config.memoryLimitBytes > 0 ? () => config.memoryLimitBytes : trackMemoryLimit();
  const limitBytes = limit();
  tuneCollector(limit);
  const { valueCacheBytes, ...sizes } = sizesFor(limitBytes, config.maxRequestBytes);
  logMemorySizes(limitBytes, config, log);
  const tls = tlsOf(config, log);
  log.info('configuring peer listeners', { 'listen-peer-urls': config.listenPeerUrls });
  logTls('peer', tls.peer, log);
  log.info('configuring client listeners', { 'listen-client-urls': config.listenClientUrls });
  logTls('client', tls.client, log);
  const localAddress = localAddressOf(config, log);
  const tracing = tracingOf(config, log);
  const audit = auditFileOf(config, log);
  const quotasFile = config.quotasFile === '' ? undefined : new QuotasFile(config.quotasFile, log);
  await quotasFile?.startPolling();
  const settings: HostOptions = {
    ...pick(config, 'forceNewCluster', 'requireData', 'allowUnprovenPeers', 'reusePort', 'maxTxnOps', 'warningUnaryMs'),
    audit: audit?.write,
    quotas: quotasFile && { source: quotasFile },
    member: {
      ...memberOptions(config),
      ...sizes,
      memoryLimitBytes: config.memoryLimitBytes < 0 ? Number.POSITIVE_INFINITY : limitBytes,
    },
    memoryLimitBytes: config.memoryLimitBytes === 0 ? limit : undefined,
    tokens: tokensOf(config.authToken, log),
    bcryptCost: bcryptCostOf(config.bcryptCost, log),
    cluster: () => clusterOf(config, origins),
    localAddress,
    peerTimeouts: { readMs: config.raftReadTimeoutMs, writeMs: config.raftWriteTimeoutMs },
    snapshotBytesPerSecond: config.snapshotSendRateMegabytes * 1e6 || undefined,
    isQuotaDefault: !origins.has('quotaBackendBytes'),
    onQuota: (bytes) => {
      logQuota(config.quotaBackendBytes || (Number.isFinite(bytes) ? 0 : -1), log);
      quotasFile?.setWarningCheck((rules) => quotaWarnings(rules, config, bytes, limit()));
    },
    backup: backupOf(config),
    replacement: replacementOf(config, tls.client, log),
    initialCorruptCheck: featureEnabled(config.featureGates, 'InitialCorruptCheck'),
    disk: {
      ...pick(config, 'walDir', 'unsafeNoFsync', 'walsMax', 'snapshotsMax', 'reserveBytes', 'defragThresholdMegabytes'),
      cacheBytes: valueCacheBytes,
      pageCacheBytes: trackPageCache(limit),
    },
    beforeOpen() {
      log.info('starting an etcd server', startFields(config, localAddress));
      warnIgnoredToken(config, log);
      warnAbsentAllowed(config, log);
    },
    urls: config,
    tls,
    progressNotifyMs: config.progressNotifyMs || requestDefaults.progressNotifyMs,
    grpc: {
      ...grpcLimits(config),
      ...(config.metrics === 'extensive' && { clock: () => performance.now() }),
      ...(tracing !== undefined && { tracer: tracing.tracer }),
    },
    endpoints: {
      rules: { cors: config.cors, hostWhitelist: config.hostWhitelist },
      extensiveMetrics: config.metrics === 'extensive',
      gateway: config.enableGrpcGateway,
      page: config.ui === 'off' ? undefined : loadDashboard(config.ui === 'on'),
      settings: settingsOf(config, origins),
      features: featureNames.map((name) => [name, featureGates[name].stage, featureEnabled(config.featureGates, name)]),
      profiler: await profilerOf(config),
    },
  };
  const host = await startHost(settings, log);
  const stopped = host.left.finally(() => tracing?.close());
  // Avoid an unhandled rejection: if `ready` rejects too, the caller never awaits `stopped`.
  stopped.catch(() => {});
  return {
    ready: host.ready.then(() => !host.isStopping),
    stopped,
    summary: () => startSummary(config, host.clientUrls),
    async stop() {
      await host.stop();
      audit?.flush();
      await tracing?.close();
    },
  };
}

/** Logs the sizes of buffers and caches if they were reduced. */
function logMemorySizes(limitBytes: number, config: Config, log: Logger): void {
  if (limitBytes >= fullBuffersBytes) return;
  const sizes = sizesFor(limitBytes, config.maxRequestBytes);
  const limit = { 'memory-limit-bytes': limitBytes };
  log.info('sized buffers and caches from the memory limit', {
    ...limit,
    'log-cache-bytes': sizes.logBytesMax,
    'value-cache-bytes': sizes.valueCacheBytes,
  });
  if (limitBytes < recommendedBytesMin)
    log.warn('the memory limit is below 256 MiB, so the member may be killed under load', limit);
}

function auditFileOf({ auditLogPath: path, logRotationConfigJson, logOutputs }: Config, log: Logger) {
  if (path === '') return undefined;
  try {
    if (path === 'stderr' || logOutputs.includes(path))
      throw new Error('the audit log cannot share an output with the server log');
    const rotation = readRotation([], logRotationConfigJson);
    if (!rotation.ok) throw new Error(rotation.why);
    return openAuditFile(path, rotation.value, log);
  } catch (cause) {
    throw new Error(`--audit-log-path: ${errorText(cause)}`, { cause });
  }
}

/** Returns a profiler if pprof is enabled. It is imported lazily, to avoid loading the inspector. */
async function profilerOf({ enablePprof, logLevel }: Config) {
  if (!enablePprof && logLevel.toLowerCase() !== 'debug') return undefined;
  const { V8Profiler } = await import('../../../host/process/profiler.js');
  // The bundle's directory, when running from a bundle.
  const folder = fileURLToPath(new URL('.', import.meta.url));
  return new V8Profiler(({ url, lineNumber }) => {
    const source = sourceLine(url, lineNumber + 1, folder);
    return { url: source.url, lineNumber: source.line - 1 };
  });
}

function bcryptCostOf(cost: number, log: Logger): number {
  const { min, max, default: fallback } = bcryptCosts;
  if (cost >= min && cost <= max) return cost;
  const costs = { 'min-cost': min, 'max-cost': max, 'default-cost': fallback, 'given-cost': cost };
  log.warn('use default bcrypt cost instead of the invalid given cost', costs);
  return fallback;
}

function logQuota(configured: number, log: Logger): void {
  const name = { 'quota-name': 'v3-applier' };
  if (configured < 0) return log.info('disabled backend quota', { ...name, 'quota-size-bytes': configured });
  const bytes = quotaBytesOf(configured);
  const fields = { ...name, 'quota-size-bytes': bytes, 'quota-size': printBytes(bytes) };
  log.info(configured === 0 ? 'enabled backend quota with default value' : 'enabled backend quota', fields);
}

/** Warns that the discovery token is ignored if the member already has a WAL. */
function warnIgnoredToken(config: Config, log: Logger): void {
  const walDir = logFolderOf(config);
  if (config.discoveryToken === '' || !logExists(walDir)) return;
  const suffix = 'since cluster already initialized; valid logs are found';
  log.warn(`discovery token is ignored ${suffix}`, { 'wal-dir': walDir });
}

/** Warns if `--allow-absent-members` is still set after the first start. */
function warnAbsentAllowed(config: Config, log: Logger): void {
  if (!config.allowAbsentMembers || !logExists(logFolderOf(config))) return;
  log.warn('--allow-absent-members is set, although this member has data', {
    'what-to-do': 'remove the flag; with it, members that lose their disks can start an empty cluster',
  });
}

/** Returns the gRPC stream and keepalive limits. As in etcd, 0 selects grpc-go's default. */
function grpcLimits(config: Config) {
  const pings = config.grpcKeepaliveIntervalMs > 0 && config.grpcKeepaliveTimeoutMs > 0;
  return {
    concurrentStreamsMax: config.maxConcurrentStreams,
    keepalive: {
      permitWithoutStream: false,
      minTimeMs: config.grpcKeepaliveMinTimeMs > 0 ? config.grpcKeepaliveMinTimeMs : grpcGoMinTimeMs,
      intervalMs: pings ? config.grpcKeepaliveIntervalMs : keepaliveDefaults.intervalMs,
      timeoutMs: pings ? config.grpcKeepaliveTimeoutMs : keepaliveDefaults.timeoutMs,
    },
  };
}

const grpcGoMinTimeMs = 5 * 60 * 1000;

/** etcd's `defaultLeaseCheckpointInterval`, which no flag changes. */
const leaseCheckpointMs = 5 * 60 * 1000;

/** Options that have the same name in `Config` and `MemberOptions`, and are copied as they are. */
type SharedName = keyof Config & keyof typeof memberDefaults;
const sharedNames = Object.keys(memberDefaults).filter((name): name is SharedName => name in options);

/** As in etcd, 0 selects the default for these options. */
const defaultedNames = [
  'warningApplyMs',
  'snapshotCount',
  'catchUpEntries',
  'commitIntervalMs',
  'commitEntries',
  'compactionBatchLimit',
  'compactionSleepMs',
] as const;

export function memberOptions(config: Config): HostOptions['member'] {
  const on = (name: FeatureName) => featureEnabled(config.featureGates, name);
  const autoCompaction = autoCompactionOf(config);
  if (!autoCompaction.ok) throw new Error(autoCompaction.why);
  const shared = pick(config, 'name', ...sharedNames);
  for (const name of defaultedNames) shared[name] ||= memberDefaults[name];
  return {
    ...memberDefaults,
    ...shared,
    clientUrls: config.advertiseClientUrls,
    quotaBytes: quotaBytesOf(config.quotaBackendBytes),
    // Allow commits a larger share of time, so that only a slow disk stretches an explicit commit interval.
    commitShareMax: config.commitIntervalMs ? 0.1 : memberDefaults.commitShareMax,
    // Commit at least as often as snapshots are due, because a snapshot requires a commit.
    commitEntries: Math.min(shared.commitEntries, shared.snapshotCount),
    autoCompaction: autoCompaction.value,
    fastLeaseKeepAlive: on('FastLeaseKeepAlive'),
    leaseCheckpointMs: on('LeaseCheckpoint') ? leaseCheckpointMs : 0,
    leaseCheckpointPersist: on('LeaseCheckpointPersist'),
    compactHashCheckMs: on('CompactHashCheck') ? config.compactHashCheckMs : 0,
    stopServingOnDefrag: on('StopGRPCServiceOnDefrag'),
    tokenLifetimeMs: config.authTokenTtlSeconds * 1000 || memberDefaults.tokenLifetimeMs,
    usersByCertificate: config.clientCertAuth,
  };
}

function pick<Name extends OptionName>(config: Config, ...names: Name[]): { [Each in Name]: Config[Each] } {
  return Object.fromEntries(names.map((name) => [name, config[name]])) as Pick<Config, Name>;
}
