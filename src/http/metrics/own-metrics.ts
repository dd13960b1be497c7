/** Metrics of the member that etcd does not have. Those of the process are in `process-metrics.ts`. */

import type {
  ClientCounters,
  Counters,
  DiskCounters,
  MvccCounters,
  ServerCounters,
} from '../../base/metrics/counters.js';
import { workClasses } from '../../base/tasks/thread-time.js';
import { productVersion } from '../../base/version.js';
import { threadShareMetric } from '../../diagnosis/vitals.js';
import { reasons } from '../../member/proposals/admission.js';
import { backupRows } from '../backup-status.js';
import { type Rows, rowFamilies } from './metric-rows.js';
import type { Family } from './metrics-text.js';

const serverRows: Rows<ServerCounters> = [
  [
    'quorate_state_memory_bytes',
    'gauge',
    'stateBytes',
    'Memory that is currently needed for keys, revisions, leases, users and the v2 store.',
  ],
  [
    'quorate_state_memory_budget_bytes',
    'gauge',
    'stateBudgetBytes',
    'Memory that keys, revisions, leases, users and the v2 store may take; 0 for no limit.',
  ],
  ['quorate_lease_memory_bytes', 'gauge', 'leaseBytes', 'Memory of leases, without their keys.'],
  ['quorate_watch_memory_bytes', 'gauge', 'watchBytes', 'Memory of watches and their streams.'],
  ['quorate_watch_memory_budget_bytes', 'gauge', 'watchBudgetBytes', 'Memory that watches may take; 0 for no limit.'],
  [
    'quorate_memory_pressure',
    'gauge',
    'memoryPressure',
    'How short the member is of memory for its data. 0: enough memory, 1: warning, 2: low, 3: full.',
  ],
  [
    'quorate_disk_pressure',
    'gauge',
    'diskPressure',
    'How short the member is of disk space. 0: enough space, 1: warning, 2: low, 3: full.',
  ],
  [
    'quorate_growth_refused',
    'gauge',
    'rejectsGrowth',
    '1 while new keys are refused because too few members have enough memory and disk space, otherwise 0.',
  ],
  [
    'quorate_clients_sent_away',
    'gauge',
    'waitsForSpace',
    '1 while this member waits for disk space, otherwise 0. It then exits, unless the quorum needs it.',
  ],
  [
    'quorate_quota_unlimited',
    'gauge',
    'hasNoQuota',
    '1 if no quota is set, in which case etcd_server_quota_backend_bytes is an estimate.',
  ],
  [
    'quorate_data_unconfirmed',
    'gauge',
    'isCopy',
    '1 while this member has a database from a peer that no hash comparison has confirmed yet, otherwise 0.',
  ],
  ['quorate_is_replica', 'gauge', 'isReplica', '1 if this member is a read replica, otherwise 0.'],
  [
    'quorate_called_by_other_cluster',
    'gauge',
    'isCalledByOtherCluster',
    '1 if this member is a cluster of one, and another cluster has called it in the last minute, otherwise 0.',
  ],
  [
    'quorate_replica_is_voter',
    'gauge',
    'replicaVotes',
    '1 if this member runs with --replica but is a voter, otherwise 0.',
  ],
  ['quorate_is_drained', 'gauge', 'isDrained', '1 if an operator has drained this member, otherwise 0.'],
  [
    'quorate_movable_watch_streams',
    'gauge',
    'movableStreams',
    'The number of watch streams whose clients are known to resume them at another member.',
  ],
  [
    'quorate_peer_port_accepts_clients',
    'gauge',
    'peerPortAcceptsClients',
    '1 if the peer port lets in the clients, who need certificates at their own port, otherwise 0.',
  ],
  [
    'quorate_auth_v2_only',
    'gauge',
    'hasOnlyV2Auth',
    '1 if authentication is enabled for the v2 API but not for v3, otherwise 0.',
  ],
  ['quorate_max_learners', 'gauge', 'learnersMax', 'The value of --max-learners.'],
  ['quorate_disk_wait_seconds', 'gauge', 'diskWaitSeconds', 'Age of the oldest unfinished write to the WAL.'],
  ['quorate_turns_total', 'counter', 'turns', 'Iterations of the event loop in which the member had something to do.'],
  [
    'quorate_batch_proposals',
    'histogram',
    'batchProposals',
    'Number of proposals that were passed to Raft as one batch.',
  ],
];

const clientRows: Rows<ClientCounters> = [
  [
    'quorate_connections_refused_total',
    'counter',
    'connectionsRejected',
    'Client connections closed because the file descriptors or the memory for connections are used up.',
  ],
];

const diskRows: Rows<DiskCounters> = [
  ['quorate_open_views', 'gauge', 'openViews', 'Snapshots of the database that clients or followers are reading.'],
  [
    'quorate_held_bytes',
    'gauge',
    'heldBytes',
    'Size of replaced value files that are kept only because a slow reader still needs them.',
  ],
  [
    'quorate_disk_size_bytes',
    'gauge',
    'volumeBytes',
    'Size of the file system that holds the data directory or the WAL, whichever is fuller; 0 if unknown.',
  ],
  [
    'quorate_disk_available_bytes',
    'gauge',
    'availableBytes',
    'Free space on the file system, excluding the disk reserve.',
  ],
  [
    'quorate_disk_reserved_bytes',
    'gauge',
    'reservedBytes',
    'Disk space that the member has reserved, so that it can still delete data when the disk is full.',
  ],
  ['quorate_disk_set_aside_bytes', 'gauge', 'setAsideBytes', 'Space taken by quarantined files.'],
  ['quorate_scrub_read_bytes_total', 'counter', 'scrubbedBytes', 'Bytes that the scrub has read and checked.'],
  ['quorate_scrub_damaged_files_total', 'counter', 'damagedFiles', 'Damaged files that the scrub has found.'],
  [
    'quorate_scrub_last_completed_timestamp_seconds',
    'gauge',
    'lastScrubSeconds',
    'Unix time at which the scrub (the background check of checksums) last finished reading all files; 0 for never.',
  ],
];

const mvccRows: Rows<MvccCounters> = [
  ['quorate_db_compressed_size_bytes', 'gauge', 'compressedBytes', 'Size of the value files and the catalog on disk.'],
  [
    'quorate_db_backlog_bytes',
    'gauge',
    'backlogBytes',
    'Uncompressed size of the compacted revisions that still take disk space. It need not fall to 0 on an idle member, which leaves a file alone until half of it is compacted.',
  ],
  ['quorate_quota_used_bytes', 'gauge', 'sizeInUseBytes', 'The part of the database that counts against the quota.'],
  ['quorate_compaction_running', 'gauge', 'compactionRunning', '1 while a compaction removes revisions, otherwise 0.'],
  [
    'quorate_hash_mismatches_total',
    'counter',
    'hashMismatches',
    'Times that this member has confirmed, by repeating a hash comparison, that members have different data.',
  ],
  [
    'quorate_hash_last_match_timestamp_seconds',
    'gauge',
    'lastHashMatchSeconds',
    'Unix time at which a hash comparison last found that a majority has the same data as this member; 0 for never.',
  ],
];

function admissionFamily({ admissionDecisions }: ServerCounters): Family {
  return {
    name: 'quorate_admission_verdicts_total',
    help: 'Requests that had to wait or were refused, by reason.',
    type: 'counter',
    samples: () =>
      Object.entries(reasons).map(([reason, decision]) => [
        { reason, verdict: decision === 'wait' ? decision : 'refuse' },
        admissionDecisions.get(reason) ?? 0,
      ]),
  };
}

function threadFamilies({ threadMs, threadShares }: ServerCounters): Family[] {
  return [
    {
      name: 'quorate_thread_seconds_total',
      help: "Time of the member's thread, by class of work.",
      type: 'counter',
      samples: () => workClasses.map((name) => [{ class: name }, threadMs[name] / 1000]),
    },
    {
      name: threadShareMetric,
      help: "The share of the last 5 s that the member's thread has spent on each class of work.",
      type: 'gauge',
      samples: () => workClasses.map((name) => [{ class: name }, Number(threadShares[name].toFixed(3))]),
    },
  ];
}

const buildFamily: Family = {
  name: 'quorate_build_info',
  help: "Always 1. The label 'version' is the release of Quorate that this member runs.",
  type: 'gauge',
  samples: () => [[{ version: productVersion }, 1]],
};

export function ownFamilies({ server, client, disk, mvcc, backup }: Counters): readonly Family[] {
  return [
    buildFamily,
    ...rowFamilies(server, serverRows),
    admissionFamily(server),
    ...threadFamilies(server),
    ...rowFamilies(client, clientRows),
    ...rowFamilies(disk, diskRows),
    ...rowFamilies(mvcc, mvccRows),
    ...rowFamilies(backup, backupRows),
  ];
}
