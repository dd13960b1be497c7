/** Operational options: metrics, logs, traces, background tasks, and unsafe flags. */
import { memberDefaults, requestDefaults } from '../../../member/config/options.js';
import { none, option } from './option.js';
import { boolean, duration, entryRefs, int, text, uint, uniqueTexts, unitDuration, urls } from './value-types.js';

export const monitoring = {
  enablePprof: option(
    'enable-pprof',
    false,
    boolean,
    'Serve CPU and heap profiles under /debug/pprof/. Also enabled by --log-level=debug.',
  ),
  metrics: option(
    'metrics',
    'basic',
    text,
    'Level of detail of the metrics: "basic", or "extensive" to add latency histograms for every gRPC method.',
  ),
  listenMetricsUrls: option(
    'listen-metrics-urls',
    none,
    urls,
    'Additional URLs that serve /metrics and the health endpoints.',
  ),
};

export const logging = {
  logger: option('logger', 'zap', text, 'Log line structure. Only "zap" is supported.'),
  logOutputs: option(
    'log-outputs',
    ['default'],
    uniqueTexts,
    'Where to write logs: default, stderr, stdout, systemd/journal or file paths.',
  ),
  logLevel: option('log-level', 'info', text, 'Lowest level to log: debug, info, warn, error, panic or fatal.'),
  logFormat: option('log-format', 'json', text, 'Log format: json or console.'),
  enableLogRotation: option(
    'enable-log-rotation',
    false,
    boolean,
    'Rotate the log file. --log-outputs must name exactly one file.',
  ),
  logRotationConfigJson: option(
    'log-rotation-config-json',
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    text,
    'Log rotation settings: the maximum file size in MB, how many days and how many old files to keep, whether their names use local time, and whether to compress them.',
  ),
  auditLogPath: option(
    'audit-log-path',
    '',
    text,
    'File in which to record writes, administrative requests and failed logins, or "stdout". The file is rotated according to --log-rotation-config-json.',
  ),
  quotasFile: option(
    'quotas-file',
    '',
    text,
    'YAML file with limits for prefixes and users. The member reloads it when it changes.',
  ),
  warningApplyMs: option(
    'warning-apply-duration',
    memberDefaults.warningApplyMs,
    duration,
    'Log a warning if applying a request takes longer than this.',
  ),
  warningUnaryMs: option(
    'warning-unary-request-duration',
    requestDefaults.warningUnaryMs,
    duration,
    'Log a warning if a unary request takes longer than this.',
  ),
};

export const tracing = {
  enableDistributedTracing: option('enable-distributed-tracing', false, boolean, 'Send OpenTelemetry traces.'),
  distributedTracingAddress: option(
    'distributed-tracing-address',
    'localhost:4317',
    text,
    'Address of the OpenTelemetry collector.',
  ),
  distributedTracingServiceName: option(
    'distributed-tracing-service-name',
    'etcd',
    text,
    'Service name in traces, the same for all members.',
  ),
  distributedTracingInstanceId: option(
    'distributed-tracing-instance-id',
    '',
    text,
    'Instance id in traces, unique for each member.',
  ),
  distributedTracingSamplingRate: option(
    'distributed-tracing-sampling-rate',
    0,
    int,
    'Number of requests to trace out of every million.',
  ),
};

export const features = {
  corruptCheckMs: option(
    'corrupt-check-time',
    0,
    duration,
    'How often the leader compares the hash of its data with those of all other members. 0 turns the check off.',
  ),
  compactHashCheckMs: option(
    'compact-hash-check-time',
    60000,
    duration,
    'How often the leader compares the hashes that members compute when they compact. Applies only with the feature gate CompactHashCheck.',
  ),
  compactionBatchLimit: option(
    'compaction-batch-limit',
    0,
    int,
    'Maximum number of revisions removed per compaction batch. 0 means 1000.',
  ),
  compactionSleepMs: option(
    'compaction-sleep-interval',
    0,
    duration,
    'Pause between compaction batches. 0 means 10ms.',
  ),
  progressNotifyMs: option(
    'watch-progress-notify-interval',
    0,
    duration,
    'Interval between watch progress notifications. 0 means 10m, and the minimum is 100ms.',
  ),
  downgradeCheckMs: option(
    'downgrade-check-time',
    memberDefaults.downgradeCheckMs,
    duration,
    'Interval between downgrade status checks. 0 turns them off.',
  ),
  defragThresholdMegabytes: option(
    'bootstrap-defrag-threshold-megabytes',
    0,
    uint,
    'Defragment at startup if that frees at least this many megabytes. 0 turns it off.',
  ),
};

/** Flags for recovering a member from a crash loop. They are specific to Quorate. See docs/how-to/recovery.md. */
export const recovery = {
  autoRepair: option(
    'auto-repair',
    memberDefaults.autoRepair,
    boolean,
    'Rebuild this member from its peers if its files are damaged or its data differs from that of a majority of members.',
  ),
  scrubIntervalMs: option(
    'scrub-interval',
    memberDefaults.scrubIntervalMs,
    unitDuration,
    'Pause between scrubs. In a scrub, the member rereads all its files in the background to find damage. ' +
      '0 turns scrubs off.',
  ),
  hashCheckMs: option(
    'hash-check-interval',
    memberDefaults.hashCheckMs,
    unitDuration,
    "How often this member compares its data with its peers' data, to find out whether it needs a repair. " +
      '0 disables the check.',
  ),
  plainIndex: option(
    'plain-index',
    false,
    boolean,
    'Use a simpler, slower key index. A workaround for crashes in the default index.',
  ),
  skippedEntries: option(
    'skip-entries',
    none,
    entryRefs,
    'Committed log entries to skip, for use when applying an entry crashes every member. Give each entry as INDEX:CHECKSUM; a member logs this value when it crashes. Use the same value on all members.',
  ),
};

export const unsafe = {
  unsafeNoFsync: option('unsafe-no-fsync', false, boolean, 'Disable fsync. A crash then loses acknowledged writes.'),
  forceNewCluster: option(
    'force-new-cluster',
    false,
    boolean,
    'Remove all other members and continue as a cluster of one.',
  ),
};
