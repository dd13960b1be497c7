/** The fields of the "starting an etcd server" log line, which shows the effective configuration. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { quotaBytesOf } from '../../../apply/quota.js';
import type { Fields } from '../../../base/logger.js';
import { apiVersion, productVersion } from '../../../base/version.js';
import { formatMembers, initialMembers } from '../../../cluster/initial.js';
import { logFolderOf } from '../../../disk/data-dir/layout.js';
import { logExists } from '../../../disk/wal/wal.js';
import { featureEnabled, printFeatureGates } from '../feature-gates.js';
import { duration } from '../options/value-types.js';
import type { Config } from '../options.js';
import { autoCompactionOf } from '../settings/auto-compaction.js';

export function startFields(config: Config, localAddress: string | undefined): Fields {
  const memberDir = join(config.dataDir, 'member');
  return {
    'etcd-version': apiVersion,
    'quorate-version': productVersion,
    'node-version': process.version,
    'node-os': process.platform,
    'node-arch': process.arch,
    'max-cpu-set': availableParallelism(),
    'max-cpu-available': availableParallelism(),
    'member-initialized': logExists(logFolderOf(config)),
    name: config.name,
    'data-dir': config.dataDir,
    'wal-dir': config.walDir,
    'wal-dir-dedicated': config.walDir,
    'member-dir': memberDir,
    'force-new-cluster': config.forceNewCluster,
    'heartbeat-interval': duration.print(config.heartbeatMs),
    'election-timeout': duration.print(config.electionMs),
    'initial-election-tick-advance': config.initialElectionTickAdvance,
    'snapshot-count': config.snapshotCount,
    'max-wals': config.walsMax,
    'max-snapshots': config.snapshotsMax,
    'snapshot-catchup-entries': config.catchUpEntries,
    'initial-advertise-peer-urls': config.advertisePeerUrls,
    'listen-peer-urls': config.listenPeerUrls,
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-client-urls': config.listenClientUrls,
    'listen-metrics-urls': config.listenMetricsUrls,
    'local-address': localAddress ?? '',
    cors: config.cors,
    'host-whitelist': config.hostWhitelist,
    'initial-cluster': initialClusterText(config),
    'initial-cluster-state': config.initialClusterState,
    'initial-cluster-token': config.initialClusterToken,
    'quota-backend-bytes':
      config.quotaBackendBytes < 0 ? config.quotaBackendBytes : quotaBytesOf(config.quotaBackendBytes),
    'max-request-bytes': config.maxRequestBytes,
    'max-concurrent-streams': config.maxConcurrentStreams,
    'pre-vote': config.preVote,
    'feature-gates': printFeatureGates(config.featureGates),
    'initial-corrupt-check': featureEnabled(config.featureGates, 'InitialCorruptCheck'),
    'corrupt-check-time-interval': duration.print(config.corruptCheckMs),
    'compact-check-time-interval': duration.print(config.compactHashCheckMs),
    'auto-compaction-mode': config.autoCompactionMode,
    'auto-compaction-retention': retentionText(config),
    'discovery-token': config.discoveryToken,
    'discovery-endpoints': config.discoveryEndpoints.join(),
    'discovery-dial-timeout': duration.print(config.discoveryDialTimeoutMs),
    'discovery-request-timeout': duration.print(config.discoveryRequestTimeoutMs),
    'discovery-keepalive-time': duration.print(config.discoveryKeepaliveTimeMs),
    'discovery-keepalive-timeout': duration.print(config.discoveryKeepaliveTimeoutMs),
    'discovery-insecure-transport': config.discoveryInsecureTransport,
    'discovery-insecure-skip-tls-verify': config.discoveryInsecureSkipTlsVerify,
    'discovery-cert': config.discoveryCert,
    'discovery-key': config.discoveryKey,
    'discovery-cacert': config.discoveryCacert,
    'discovery-user': config.discoveryUser.replace(/:.*/s, ''),
    'downgrade-check-interval': duration.print(config.downgradeCheckMs),
    'max-learners': config.learnersMax,
    // Like etcd 3.7, this ignores the flag's value.
    'v2-deprecation': 'write-only',
  };
}

function initialClusterText({ initialCluster, initialClusterToken }: Config): string {
  const read = initialMembers(initialCluster, initialClusterToken);
  return read.ok ? formatMembers(read.value) : initialCluster;
}

/** A duration or a number of revisions. etcd prints the latter as nanoseconds. */
function retentionText(config: Config): string {
  const read = autoCompactionOf(config);
  if (!read.ok || read.value === undefined) return duration.print(0);
  return read.value.mode === 'revision' ? String(read.value.retention) : duration.print(read.value.retentionMs);
}
