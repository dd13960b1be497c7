/**
 * Validates combinations of options, in etcd's order so that both report the same error first.
 *
 * Errors use etcd's messages. Questionable settings produce notes instead.
 */

import { parseIp } from '../../../base/addresses/ip.js';
import { parseMemberUrl, splitHostPort } from '../../../base/addresses/urls.js';
import { printDuration, quote } from '../../../base/text/go-text.js';
import { replicaOptionErrors } from '../../../member/config/options.js';
import { featureEnabled } from '../feature-gates.js';
import { validateReplacement } from '../options/replacement.js';
import type { Config } from '../options.js';
import { isDurationAsRevisions } from '../settings/auto-compaction.js';
import { validateBackupFlags } from '../settings/backup.js';
import type { Note } from './note.js';

const electionTimeoutMsMax = 50000;
const heartbeatsPerElectionMin = 5;
const samplingRateMax = 1_000_000;

export const unsetAdvertiseClientUrls =
  '--advertise-client-urls is required when --listen-client-urls is set explicitly';

type Errors = Generator<string, undefined>;

/** Yields every error, and adds notes where etcd logs them. `log-settings.ts` validates the logging options. */
export function* validationErrors(config: Config, notes: Note[]): Errors {
  yield* checkBind(config, notes);
  yield* checkAdvertise(config);
  yield* checkBootstrap(config);
  yield* checkTiming(config);
  if (config.listenClientUrls.length > 0 && config.advertiseClientUrls.length === 0 && config.proxy === 'off')
    yield unsetAdvertiseClientUrls;
  yield* checkCompaction(config, notes);
  if (config.enableDistributedTracing) yield* checkTracing(config);
  yield* checkFeatures(config, notes);
  if (config.name === 'default') notes.push({ level: 'warn', msg: defaultNameMsg, fields: { name: config.name } });
  yield* checkTls(config);
  yield* validateBackupFlags(config);
  yield* validateReplacement(config);
  yield* replicaOptionErrors(config);
  if (config.memoryLimitBytes > 0 && config.memoryLimitBytes < 64 << 20)
    yield `--memory-limit-bytes is in bytes, and ${config.memoryLimitBytes} is less than 64 MiB`;
}

function* checkBind(config: Config, notes: Note[]): Errors {
  yield* checkBindUrls([...config.listenPeerUrls, ...config.listenClientUrls, ...config.listenClientHttpUrls]);
  if (config.listenClientHttpUrls.length === 0) notes.push(singlePortNote);
  yield* checkBindUrls(config.listenMetricsUrls);
}

function* checkAdvertise(config: Config): Errors {
  const peers = checkHostUrls(config.advertisePeerUrls);
  if (peers !== undefined) {
    const urls = quote(config.advertisePeerUrls.join(','));
    yield `--initial-advertise-peer-urls ${urls} must be "host:port" (${peers})`;
  }
  const clients = checkHostUrls(config.advertiseClientUrls);
  if (clients !== undefined) {
    const urls = quote(config.advertiseClientUrls.join(','));
    yield `--advertise-client-urls ${urls} must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (${clients})`;
  }
}

const isWebUrl = (text: string): boolean => /^https?:/.test(text) && URL.canParse(text);

function* checkBootstrap(config: Config): Errors {
  const state = config.initialClusterState;
  if (state !== 'new' && state !== 'existing') yield `unexpected clusterState ${quote(state)}`;
  const endpoints = config.discoveryEndpoints;
  const named = [config.initialCluster, config.discoverySrv, config.discovery];
  const methods = [...named.map((text) => text !== ''), endpoints.length > 0];
  if (methods.filter(Boolean).length > 1)
    yield 'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"';
  if (config.discovery !== '' && !isWebUrl(config.discovery))
    yield `invalid --discovery URL ${quote(config.discovery)}`;
  if ((config.discoveryToken !== '') !== endpoints.length > 0)
    yield 'both --discovery-token and --discovery-endpoints must be set';
  if (endpoints.some((endpoint) => endpoint.trim() === ''))
    yield '--discovery-endpoints must not contain empty endpoints';
}

function* checkTiming({ heartbeatMs: heartbeat, electionMs: election }: Config): Errors {
  if (heartbeat === 0) yield '--heartbeat-interval must be >0 (set to 0ms)';
  if (election === 0) yield '--election-timeout must be >0 (set to 0ms)';
  else if (heartbeatsPerElectionMin * heartbeat > election)
    yield `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`;
  if (election > electionTimeoutMsMax)
    yield `--election-timeout[${election}ms] is too long, and should be set less than ${electionTimeoutMsMax}ms`;
}

const durationAsRevisions =
  '--auto-compaction-retention is a duration, which revision mode reads as one revision per nanosecond, so history may never be compacted; give a number of revisions, or use --auto-compaction-mode=periodic';

function* checkCompaction(config: Config, notes: Note[]): Errors {
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = config;
  if (isDurationAsRevisions(config))
    notes.push({ level: 'warn', msg: durationAsRevisions, fields: { 'auto-compaction-retention': retention } });
  if (mode === '') yield 'undefined auto-compaction-mode';
  else if (mode !== 'periodic' && mode !== 'revision') yield `unknown auto-compaction-mode ${quote(mode)}`;
}

function* checkTracing({ distributedTracingSamplingRate: rate, distributedTracingAddress: address }: Config): Errors {
  const invalid = (reason: string) => `distributed tracing configurition is not valid: (${reason})`;
  if (rate < 0) yield invalid('tracing sampling rate must be positive');
  if (rate > samplingRateMax) yield invalid(`tracing sampling rate must be less than ${samplingRateMax}`);
  if (!/^\d+$/.test(splitHostPort(address)?.port ?? ''))
    yield `--distributed-tracing-address ${quote(address)} must be "host:port"`;
}

function* checkFeatures(config: Config, notes: Note[]): Errors {
  const checkpoints = featureEnabled(config.featureGates, 'LeaseCheckpoint');
  const persisted = featureEnabled(config.featureGates, 'LeaseCheckpointPersist');
  if (checkpoints && !persisted) notes.push({ level: 'warn', msg: unpersistedMsg });
  if (persisted && !checkpoints)
    yield 'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint';
  if (config.compactHashCheckMs <= 0)
    yield `--compact-hash-check-time must be >0 (set to ${printDuration(config.compactHashCheckMs)})`;
}

const tlsVersions: readonly string[] = ['', 'TLS1.2', 'TLS1.3'];

function* checkTls({ tlsMinVersion: min, tlsMaxVersion: max, cipherSuites }: Config): Errors {
  const unknown = [...new Set([min, max])].filter((version) => !tlsVersions.includes(version));
  for (const version of unknown) yield `unexpected TLS version ${quote(version)} (must be one of: TLS1.2, TLS1.3)`;
  if (unknown.length === 0 && max !== '' && min > max)
    yield `min version (${min}) is greater than max version (${max})`;
  if (min === 'TLS1.3' && cipherSuites.length > 0)
    yield 'cipher suites cannot be configured when only TLS1.3 is enabled';
}

const isUnix = (url: string) => /^unixs?:/.test(url);

function hostOf(url: string): string {
  const read = parseMemberUrl(url);
  return (read.ok ? splitHostPort(read.value.host)?.host : undefined) ?? '';
}

/** Only IP addresses can be listened on, because a name could resolve differently between the check and the bind. */
function checkBindUrls(urls: readonly string[]): readonly string[] {
  const named = urls.filter((url) => !isUnix(url) && hostOf(url) !== 'localhost' && parseIp(hostOf(url))?.zone !== '');
  return named.map((url) => `expected IP in URL for binding (${url})`);
}

function checkHostUrls(urls: readonly string[]): string | undefined {
  const nameless = urls.find((url) => !isUnix(url) && hostOf(url) === '');
  return nameless === undefined ? undefined : `unexpected empty host (${nameless})`;
}

const singlePortNote: Note = {
  level: 'warn',
  msg: 'Running http and grpc server on single port. This is not recommended for production.',
};
const unpersistedMsg =
  'Detected that checkpointing is enabled without persistence. Consider enabling feature gate LeaseCheckpointPersist';
const defaultNameMsg =
  "it isn't recommended to use default name, please set a value for --name. " +
  'Note that etcd might run into issue when multiple members have the same default name';
