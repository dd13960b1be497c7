/** Options of a single member: files, limits and sockets. */
import { requestDefaults } from '../../member/options.js';
import type { FeatureGates } from './feature-gates.js';
import { none, option } from './option.js';
import { boolean, duration, features, int, int64, text, uint, uint32, uint64, urls, wordOf } from './value-types.js';

export const member = {
  name: option('name', 'default', text, 'Human-readable name of this member.'),
  dataDir: option('data-dir', '', text, 'Data directory. By default the member\'s name with ".etcd" appended.'),
  walDir: option(
    'wal-dir',
    '',
    text,
    'Separate directory for the write-ahead log. By default it is in the data directory.',
  ),
  snapshotCount: option('snapshot-count', 10000, uint64, 'Number of applied entries after which a snapshot is taken.'),
  snapshotCatchupEntries: option(
    'snapshot-catchup-entries',
    5000,
    uint64,
    'Entries to keep after a snapshot, so that a slow follower can catch up without one.',
  ),
  maxSnapshots: option(
    'max-snapshots',
    5,
    uint,
    'Maximum number of snapshot files to keep; 0 keeps all. Deprecated since 3.6.',
  ),
  maxWals: option('max-wals', 5, uint, 'Maximum number of log files to keep; 0 keeps all.'),
  heartbeatIntervalMs: option('heartbeat-interval', 100, uint, 'Milliseconds between two heartbeats of the leader.'),
  electionTimeoutMs: option(
    'election-timeout',
    1000,
    uint,
    'Milliseconds without a heartbeat after which a follower starts an election.',
  ),
  initialElectionTickAdvance: option(
    'initial-election-tick-advance',
    true,
    boolean,
    'Shorten the first election timeout after a start.',
  ),
  listenPeerUrls: option('listen-peer-urls', ['http://localhost:2380'], urls, 'URLs to listen on for other members.'),
  listenClientUrls: option(
    'listen-client-urls',
    ['http://localhost:2379'],
    urls,
    'URLs to listen on for clients: gRPC, and also HTTP unless --listen-client-http-urls is set.',
  ),
  listenClientHttpUrls: option(
    'listen-client-http-urls',
    none,
    urls,
    'URLs to listen on for HTTP clients. --listen-client-urls then serves only gRPC.',
  ),
  quotaBackendBytes: option(
    'quota-backend-bytes',
    0,
    int64,
    'Database size at which writes are refused. 0 means 2 GiB, a negative number means no limit.',
  ),
  memoryLimitBytes: option(
    'memory-limit-bytes',
    0,
    int64,
    'Memory that the member plans with. 0 means the limit of its cgroup or machine, a negative number lets the data grow without a limit.',
  ),
  diskReserveBytes: option(
    'disk-reserve-bytes',
    0,
    int64,
    'Disk space held for deleting data on a full disk. 0 lets it follow the data, a negative number means none.',
  ),
  backendBboltFreelistType: option(
    'backend-bbolt-freelist-type',
    '',
    text,
    'No effect: it selects a data structure of bbolt, which is not used. Accepted for compatibility.',
  ),
  backendBatchIntervalMs: option(
    'backend-batch-interval',
    0,
    duration,
    'Maximum time before written values are committed to the value store. 0 means 100ms.',
  ),
  backendBatchLimit: option(
    'backend-batch-limit',
    0,
    int,
    'Maximum number of operations before written values are committed to the value store. 0 means 10000.',
  ),
  maxTxnOps: option('max-txn-ops', requestDefaults.maxTxnOps, uint, 'Maximum number of operations in a transaction.'),
  maxRequestBytes: option('max-request-bytes', 1572864, uint, 'Maximum size of a client request in bytes.'),
  maxConcurrentStreams: option(
    'max-concurrent-streams',
    4294967295,
    uint32,
    'Maximum number of open streams per client connection.',
  ),
  grpcKeepaliveMinTimeMs: option(
    'grpc-keepalive-min-time',
    5000,
    duration,
    'Minimum interval between two pings from a client.',
  ),
  grpcKeepaliveIntervalMs: option(
    'grpc-keepalive-interval',
    7200000,
    duration,
    'Time without traffic after which the server pings a client. 0 turns pings off.',
  ),
  grpcKeepaliveTimeoutMs: option(
    'grpc-keepalive-timeout',
    20000,
    duration,
    'Timeout for the reply to a ping before the connection is closed. 0 never closes it.',
  ),
  socketReusePort: option(
    'socket-reuse-port',
    false,
    boolean,
    'Listen on a port that other processes of this user listen on too. Before Node 22.12, it is ignored with a warning.',
    'socket-options.reuse-port',
  ),
  socketReuseAddress: option(
    'socket-reuse-address',
    false,
    boolean,
    'Allow binding to an address in the TIME_WAIT state. Always on, with or without the flag.',
    'socket-options.reuse-address',
  ),
  memoryMlock: option(
    'memory-mlock',
    false,
    boolean,
    'Refused: Node cannot lock memory. Forbid swap for the service instead.',
  ),
  raftReadTimeoutMs: option(
    'raft-read-timeout',
    5000,
    duration,
    'Time without traffic after which a connection from a peer is closed. At least 5s.',
  ),
  raftWriteTimeoutMs: option(
    'raft-write-timeout',
    5000,
    duration,
    'Timeout for a write to a peer before its connection is closed. At least 5s.',
  ),
  enableV2: option('enable-v2', false, boolean, "Serve etcd's old v2 API below /v2/."),
  enableGrpcGateway: option('enable-grpc-gateway', true, boolean, 'Serve the JSON gateway below /v3/.'),
  ui: option(
    'ui',
    'read-only',
    wordOf(['off', 'read-only', 'on']),
    'Serve the dashboard at /ui/. With "on", it can also change what its user may change.',
  ),
  featureGates: option<FeatureGates>(
    'feature-gates',
    {},
    features,
    'Enable or disable alpha and beta features: A=true,B=false.',
  ),
};
