/**
 * Writes `deploy/grafana/etcd.json`, a dashboard for etcd and Quorate.
 *
 * Grafana's format takes about 30 lines for each panel, so the panels are listed here in short.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';

/** Selects the members that the reader has chosen. */
const members = 'job=~"$job",instance=~"$instance"';
const each = (metric) => `${metric}{${members}}`;
const rate = (metric) => `rate(${each(metric)}[$__rate_interval])`;
const slowest = (metric) => `histogram_quantile(0.99, ${rate(`${metric}_bucket`)})`;
/** Kinds that nobody has used lately have no number, and would only fill the legend. */
const kinds = (metric, kind) => `histogram_quantile(0.99, sum by (le, ${kind}) (${rate(`${metric}_bucket`)})) > 0`;
/** A time of 0 means never. */
const age = (metric) => `time() - max by (job) (${each(metric)} > 0)`;
/** A client that leaves a watch cancels it, so that is no failure. */
const failures = `grpc_server_handled_total{${members},grpc_code!~"OK|Canceled"}`;

/** Each row has its panels: title, unit, and the lines as pairs of a query and a legend. */
const rows = [
  [
    'Cluster',
    [
      ['Members that answer', 'short', [[`sum by (job) (up{${members}})`, '{{job}}']]],
      ['Has a leader', 'short', [[each('etcd_server_has_leader'), '{{instance}}']]],
      ['Leads', 'short', [[each('etcd_server_is_leader'), '{{instance}}']]],
      [
        'Changes of the leader',
        'short',
        [[`changes(${each('etcd_server_leader_changes_seen_total')}[1h])`, '{{instance}}']],
      ],
    ],
  ],
  [
    'Requests',
    [
      [
        'gRPC calls per second',
        'reqps',
        [[`sum by (grpc_method) (${rate('grpc_server_started_total')}) > 0`, '{{grpc_method}}']],
      ],
      [
        'Failed gRPC calls per second',
        'reqps',
        [
          [
            `sum by (grpc_method, grpc_code) (rate(${failures}[$__rate_interval])) > 0`,
            '{{grpc_method}} {{grpc_code}}',
          ],
        ],
      ],
      ['Time to answer, 99th percentile', 's', [[kinds('etcd_server_request_duration_seconds', 'type'), '{{type}}']]],
      [
        'Traffic with clients',
        'Bps',
        [
          [rate('etcd_network_client_grpc_received_bytes_total'), '{{instance}} received'],
          [rate('etcd_network_client_grpc_sent_bytes_total'), '{{instance}} sent'],
        ],
      ],
      [
        'Watches',
        'short',
        [
          [each('etcd_debugging_mvcc_watcher_total'), '{{instance}}'],
          [each('etcd_debugging_mvcc_slow_watcher_total'), '{{instance}} behind'],
        ],
      ],
      ['Events per second', 'short', [[rate('etcd_debugging_mvcc_events_total'), '{{instance}}']]],
    ],
  ],
  [
    'Raft',
    [
      [
        'Entries per second',
        'short',
        [
          [rate('etcd_server_proposals_committed_total'), '{{instance}} committed'],
          [rate('etcd_server_proposals_applied_total'), '{{instance}} applied'],
        ],
      ],
      [
        'Writes that wait or failed',
        'short',
        [
          [each('etcd_server_proposals_pending'), '{{instance}} wait'],
          [rate('etcd_server_proposals_failed_total'), '{{instance}} failed per second'],
        ],
      ],
      [
        'Round trip between members, 99th percentile',
        's',
        [[slowest('etcd_network_peer_round_trip_time_seconds'), '{{instance}} to {{To}}']],
      ],
      [
        'Traffic between members',
        'Bps',
        [
          [`sum by (instance) (${rate('etcd_network_peer_received_bytes_total')})`, '{{instance}} received'],
          [`sum by (instance) (${rate('etcd_network_peer_sent_bytes_total')})`, '{{instance}} sent'],
        ],
      ],
    ],
  ],
  [
    'Disk',
    [
      ['Sync of the log, 99th percentile', 's', [[slowest('etcd_disk_wal_fsync_duration_seconds'), '{{instance}}']]],
      [
        'Commit of the database, 99th percentile',
        's',
        [[slowest('etcd_disk_backend_commit_duration_seconds'), '{{instance}}']],
      ],
      [
        'Size of the database',
        'bytes',
        [
          [each('etcd_mvcc_db_total_size_in_bytes'), '{{instance}}'],
          [each('etcd_mvcc_db_total_size_in_use_in_bytes'), '{{instance}} in use'],
          [`min(${each('etcd_server_quota_backend_bytes')})`, 'quota, or the estimated limit'],
        ],
      ],
      ['Keys', 'short', [[each('etcd_debugging_mvcc_keys_total'), '{{instance}}']]],
    ],
  ],
  [
    'Process',
    [
      ['Processor', 'percentunit', [[rate('process_cpu_seconds_total'), '{{instance}}']]],
      ['Memory', 'bytes', [[each('process_resident_memory_bytes'), '{{instance}}']]],
      [
        'File descriptors',
        'percentunit',
        [[`${each('process_open_fds')} / ${each('process_max_fds')}`, '{{instance}}']],
      ],
    ],
  ],
  [
    'Only Quorate',
    [
      ['Delay of the event loop, 99th percentile', 's', [[slowest('quorate_loop_delay_seconds'), '{{instance}}']]],
      ['Event loop in use', 'percentunit', [[rate('quorate_loop_busy_seconds_total'), '{{instance}}']]],
      ['Thread by class of work', 'percentunit', [[rate('quorate_thread_seconds_total'), '{{instance}} {{class}}']]],
      [
        'Proposals per batch',
        'short',
        [[`${rate('quorate_batch_proposals_sum')} / ${rate('quorate_batch_proposals_count')}`, '{{instance}}']],
      ],
      [
        'Heap',
        'percentunit',
        [[`${each('quorate_heap_used_bytes')} / ${each('quorate_heap_limit_bytes')}`, '{{instance}}']],
      ],
      [
        'Time for garbage collection',
        'percentunit',
        [[`sum by (instance) (${rate('quorate_gc_pause_seconds_sum')})`, '{{instance}}']],
      ],
      [
        'Memory against its limit',
        'percentunit',
        [[`${each('process_resident_memory_bytes')} / ${each('quorate_process_memory_limit_bytes')}`, '{{instance}}']],
      ],
      [
        'Free disk',
        'bytes',
        [
          [each('quorate_disk_available_bytes'), '{{instance}}'],
          [each('quorate_disk_size_bytes'), '{{instance}} in all'],
        ],
      ],
      [
        'Time until certificates expire',
        's',
        [[`${each('quorate_certificate_expiration_timestamp_seconds')} - time()`, '{{instance}} {{use}}']],
      ],
    ],
  ],
  [
    'Repairs and backups (only Quorate)',
    [
      [
        'Repairs and damaged files',
        'short',
        [
          [each('quorate_repair_in_progress'), '{{instance}} repairs now'],
          [`sum by (instance) (${each('quorate_repairs_total')})`, '{{instance}} repairs'],
          [each('quorate_scrub_damaged_files_total'), '{{instance}} damaged files'],
        ],
      ],
      [
        'Time since the last scrub',
        's',
        [[`time() - (${each('quorate_scrub_last_completed_timestamp_seconds')} > 0)`, '{{instance}}']],
      ],
      [
        'Age of the backup',
        's',
        [
          [age('quorate_backup_last_success_timestamp_seconds'), '{{job}}'],
          [age('quorate_backup_last_verified_timestamp_seconds'), '{{job}} last test restore'],
        ],
      ],
      ['Failed backups per second', 'short', [[rate('quorate_backup_failures_total'), '{{instance}}']]],
    ],
  ],
];

const datasource = { type: 'prometheus', uid: '$datasource' };
const width = 24;
const panelWidth = 6;
const panelHeight = 7;

function panels() {
  const all = [];
  let y = 0;
  for (const [title, content] of rows) {
    all.push({ type: 'row', title, collapsed: false, panels: [], gridPos: { x: 0, y, w: width, h: 1 } });
    y++;
    for (const [i, panel] of content.entries()) {
      const x = (i * panelWidth) % width;
      if (i > 0 && x === 0) y += panelHeight;
      all.push(graph(panel, { x, y, w: panelWidth, h: panelHeight }));
    }
    y += panelHeight;
  }
  return all.map((panel, i) => ({ id: i + 1, ...panel }));
}

function graph([title, unit, lines], gridPos) {
  return {
    type: 'timeseries',
    title,
    gridPos,
    datasource,
    fieldConfig: { defaults: { unit, min: 0, custom: { fillOpacity: 8, showPoints: 'never' } }, overrides: [] },
    options: { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi', sort: 'desc' } },
    targets: lines.map(([expr, legendFormat], i) => ({
      refId: String.fromCharCode('A'.charCodeAt(0) + i),
      datasource,
      expr,
      legendFormat,
    })),
  };
}

/** A list of label values for the reader to choose from. */
const choice = (name, query) => ({
  name,
  type: 'query',
  datasource,
  query: { query, refId: name },
  refresh: 2,
  sort: 1,
  multi: true,
  includeAll: true,
  current: { selected: true, text: ['All'], value: ['$__all'] },
});

export const dashboard = {
  uid: 'quorate-etcd',
  title: 'etcd and Quorate',
  tags: ['etcd', 'quorate'],
  schemaVersion: 37,
  editable: true,
  refresh: '30s',
  time: { from: 'now-1h', to: 'now' },
  templating: {
    list: [
      { name: 'datasource', type: 'datasource', query: 'prometheus' },
      choice('job', 'label_values(etcd_server_has_leader, job)'),
      choice('instance', 'label_values(etcd_server_has_leader{job=~"$job"}, instance)'),
    ],
  },
  panels: panels(),
};

export const dashboardFile = join(root, 'deploy', 'grafana', 'etcd.json');
export const dashboardText = `${JSON.stringify(dashboard, null, 2)}\n`;
if (process.argv[1] === import.meta.filename) writeFileSync(dashboardFile, dashboardText);
