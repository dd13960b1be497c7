// Proves: metrics are printed like Go's client prints them, and each has the same type as in etcd.

import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Counters, MethodCounters } from '../../base/metrics/counters.js';
import { Histogram } from '../../base/metrics/histogram.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { V2Store } from '../../v2/store.js';
import { storeFamilies } from '../v2/metrics.js';
import { etcdFamilies, type MemberInfo } from './etcd-metrics.js';
import { goFloat, metricsText } from './metrics-text.js';

test("numbers are printed in Go's shortest form", () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0'],
    [0.001, '0.001'],
    [123456, '123456'],
    [1234567, '1.234567e+06'],
    [1e6, '1e+06'],
    [4e-5, '4e-05'],
    [0.0001, '0.0001'],
    [-1, '-1'],
    [2147483648, '2.147483648e+09'],
    [1795263067.18, '1.79526306718e+09'],
    [2 ** 64, '1.8446744073709552e+19'],
    [Number.POSITIVE_INFINITY, '+Inf'],
  ];
  for (const [value, text] of cases) equal(goFloat(value), text);
});

test('a histogram is cumulative, and its bounds are inclusive', () => {
  const histogram = new Histogram([0.1, 0.2]);
  for (const value of [0.1, 0.15, 5]) histogram.observe(value);
  const text = metricsText([
    { name: 'h', help: 'Help.', type: 'histogram', samples: () => [[{ a: 'x"y' }, histogram]] },
  ]);
  equal(
    text,
    [
      '# HELP h Help.',
      '# TYPE h histogram',
      'h_bucket{a="x\\"y",le="0.1"} 1',
      'h_bucket{a="x\\"y",le="0.2"} 2',
      'h_bucket{a="x\\"y",le="+Inf"} 3',
      'h_sum{a="x\\"y"} 5.25',
      'h_count{a="x\\"y"} 3',
      '',
    ].join('\n'),
  );
});

const identity: MemberInfo = {
  memberId: '96bb8698f482fc24',
  clusterVersion: () => '3.7.0',
  knownPeers: () => ['96bb8698f482fc24'],
  alarms: () => [],
  features: () => [['FastLeaseKeepAlive', 'BETA', true]],
};

test("a member's counters are reported under etcd's names", () => {
  const counters = new Counters();
  counters.mvcc.puts = 7;
  counters.disk.walFsyncSeconds.observe(0.003);
  counters.server.requestSeconds.of('Put true').observe(0.002);
  counters.server.quotaBackendBytes = 2147483648;
  const put = new MethodCounters('/etcdserverpb.KV/Put', 'unary');
  put.handled[0] = 3;
  counters.methods.push(put);
  const text = metricsText(etcdFamilies(counters, identity, false));
  const lines = [
    'etcd_mvcc_put_total 7',
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1',
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} 1',
    'etcd_server_request_duration_seconds_bucket{success="true",type="Put",le="0.002"} 1',
    'etcd_server_quota_backend_bytes 2.147483648e+09',
    'etcd_cluster_version{cluster_version="3.7"} 1',
    'etcd_network_known_peers{Local="96bb8698f482fc24",Remote="96bb8698f482fc24"} 1',
    'grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 3',
    'grpc_server_handled_total{grpc_code="DataLoss",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 0',
    '# TYPE etcd_disk_wal_write_bytes_total gauge',
    '# TYPE etcd_debugging_mvcc_keys_total gauge',
    '# TYPE etcd_server_proposals_committed_total gauge',
  ];
  const all = new Set(text.split('\n'));
  for (const line of lines) equal(all.has(line), true, line);
  equal(text.includes('grpc_server_handling_seconds'), false);
  match(metricsText(etcdFamilies(counters, identity, true)), /^grpc_server_handling_seconds_bucket/m);
});

/**
 * All metrics of a Go etcd 3.7.1, except those of its health checks (see client-port.test.ts), its proxy and its Go
 * version: see docs/reference/compatibility.md.
 */
const ofEtcd = {
  gauge: `
    etcd_cluster_version
    etcd_debugging_auth_revision
    etcd_debugging_mvcc_compact_revision
    etcd_debugging_mvcc_current_revision
    etcd_debugging_mvcc_db_compaction_last
    etcd_debugging_mvcc_keys_total
    etcd_debugging_mvcc_pending_events_total
    etcd_debugging_mvcc_slow_watcher_total
    etcd_debugging_mvcc_total_put_size_in_bytes
    etcd_debugging_mvcc_watch_stream_total
    etcd_debugging_mvcc_watcher_total
    etcd_debugging_store_watchers
    etcd_disk_defrag_inflight
    etcd_disk_wal_write_bytes_total
    etcd_mvcc_db_open_read_transactions
    etcd_mvcc_db_total_size_in_bytes
    etcd_mvcc_db_total_size_in_use_in_bytes
    etcd_network_known_peers
    etcd_server_feature_enabled
    etcd_server_has_leader
    etcd_server_id
    etcd_server_is_leader
    etcd_server_is_learner
    etcd_server_proposals_applied_total
    etcd_server_proposals_committed_total
    etcd_server_proposals_pending
    etcd_server_quota_backend_bytes
    etcd_server_snapshot_apply_in_progress_total
    etcd_server_version`,
  histogram: `
    etcd_debugging_disk_backend_commit_rebalance_duration_seconds
    etcd_debugging_disk_backend_commit_spill_duration_seconds
    etcd_debugging_disk_backend_commit_write_duration_seconds
    etcd_debugging_lease_ttl_total
    etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds
    etcd_debugging_mvcc_db_compaction_total_duration_milliseconds
    etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds
    etcd_debugging_server_watch_send_loop_control_stream_duration_seconds
    etcd_debugging_server_watch_send_loop_progress_duration_seconds
    etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds
    etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds
    etcd_debugging_snap_save_marshalling_duration_seconds
    etcd_debugging_snap_save_total_duration_seconds
    etcd_disk_backend_commit_duration_seconds
    etcd_disk_backend_defrag_duration_seconds
    etcd_disk_backend_snapshot_duration_seconds
    etcd_disk_wal_fsync_duration_seconds
    etcd_disk_wal_write_duration_seconds
    etcd_mvcc_hash_duration_seconds
    etcd_mvcc_hash_rev_duration_seconds
    etcd_server_apply_duration_seconds
    etcd_server_range_duration_seconds
    etcd_server_request_duration_seconds
    etcd_snap_db_fsync_duration_seconds
    etcd_snap_db_save_total_duration_seconds
    etcd_snap_fsync_duration_seconds`,
  counter: `
    etcd_debugging_lease_granted_total
    etcd_debugging_lease_renewed_total
    etcd_debugging_lease_revoked_total
    etcd_debugging_mvcc_db_compaction_keys_total
    etcd_debugging_mvcc_events_total
    etcd_debugging_server_lease_expired_total
    etcd_debugging_store_expires_total
    etcd_debugging_store_watch_requests_total
    etcd_mvcc_delete_total
    etcd_mvcc_put_total
    etcd_mvcc_range_total
    etcd_mvcc_txn_total
    etcd_network_client_grpc_received_bytes_total
    etcd_network_client_grpc_sent_bytes_total
    etcd_server_client_requests_total
    etcd_server_heartbeat_send_failures_total
    etcd_server_leader_changes_seen_total
    etcd_server_learner_promote_successes
    etcd_server_proposals_failed_total
    etcd_server_read_indexes_failed_total
    etcd_server_slow_apply_total
    etcd_server_slow_read_indexes_total
    grpc_server_handled_total
    grpc_server_msg_received_total
    grpc_server_msg_sent_total
    grpc_server_started_total`,
};

test('every metric of etcd exists, and has the same type', () => {
  const counters = new Counters();
  counters.methods.push(new MethodCounters('/etcdserverpb.KV/Put', 'unary'));
  const store = new V2Store(new MemoryValues());
  const families = [...etcdFamilies(counters, identity, false), ...storeFamilies(store)];
  const types = new Map(families.map(({ name, type }) => [name, type]));
  for (const [type, names] of Object.entries(ofEtcd)) {
    for (const name of names.trim().split(/\s+/)) equal(types.get(name), type, name);
  }
});
