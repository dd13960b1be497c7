/** The backup metrics, and the status route that members use to choose the uploader. */
import type { BackupCounters } from '../base/metrics/backup-counters.js';
import { peerStatusPath } from '../member/time/clock-check.js';
import { type Handler, jsonResponse } from './message.js';
import type { Rows } from './metrics/metric-rows.js';
import { onlyGet } from './router.js';

export function backupStatusRoute(backup: BackupCounters, wallMs: () => number): readonly [string, Handler] {
  const handler: Handler = (_, respond) => {
    const { wantedIndex, snapshotRequests } = backup;
    respond(
      jsonResponse(
        JSON.stringify({ nowMs: Math.round(wallMs()), wantedIndex, snapshotRequests, ...backup.peerStatus() }),
      ),
    );
  };
  return [peerStatusPath, onlyGet(handler)];
}

export const backupRows: Rows<BackupCounters> = [
  ['quorate_backup_enabled', 'gauge', 'enabled', '1 if --backup-to is set on this member, otherwise 0.'],
  ['quorate_backup_active', 'gauge', 'active', '1 while this member writes the continuous backup, otherwise 0.'],
  [
    'quorate_backup_last_success_timestamp_seconds',
    'gauge',
    'lastSuccessSeconds',
    'Unix time up to which all writes are in the backup. 0 if that is not known.',
  ],
  [
    'quorate_backup_last_verified_timestamp_seconds',
    'gauge',
    'lastVerifiedSeconds',
    'Unix time at which a test restore of the backup last matched the data of the cluster. 0 for never.',
  ],
  [
    'quorate_backup_verify_interval_seconds',
    'gauge',
    'verifyIntervalSeconds',
    'Time between two verifications of the backup. 0 if the backup is never verified.',
  ],
  [
    'quorate_backup_failing',
    'gauge',
    'failing',
    '1 from the time a backup task fails on this member until that task succeeds, otherwise 0.',
  ],
  [
    'quorate_backup_settings_differ',
    'gauge',
    'settingsDiffer',
    '1 while another member has different --backup-* flags, otherwise 0.',
  ],
  [
    'quorate_backup_clock_differs',
    'gauge',
    'clockDiffers',
    '1 while this member adds no timestamps to the backup because its clock differs from those of the other members, otherwise 0.',
  ],
  ['quorate_backup_failures_total', 'counter', 'failures', 'Failed backup tasks of any kind on this member.'],
];
