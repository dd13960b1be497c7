/**
 * The continuous backup's endpoints. They require the root role, because errors name buckets, paths and cloud accounts.
 */
import type { BackupCounters } from '../../base/metrics/backup-counters.js';
import { jsonText } from '../../base/text/json.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import { errors } from '../../wire/errors.js';
import { errorResponse, jsonResponse, type Respond } from '../message.js';
import type { ViewDeps } from './view-deps.js';
import type { BackupReport } from './views.js';

/** Returns this member's backup report as a list of one, or an empty list without `--backup-to`. */
export function backupReports(backup: BackupCounters): readonly BackupReport[] {
  const {
    place,
    chain,
    error,
    uploadFailures,
    wantedIndex,
    differingFlags,
    lastFailure = null,
    contents = null,
  } = backup;
  const progress = {
    isActive: backup.active === 1,
    savedIndex: backup.savedIndex,
    savedMs: Math.round(backup.lastSuccessSeconds * 1000),
  };
  return backup.enabled === 1
    ? [{ place, chain, ...progress, contents, error, lastFailure, uploadFailures, wantedIndex, differingFlags }]
    : [];
}

/** Requests a snapshot that includes all writes so far. The uploader sees the request at its next poll. */
export function requestSnapshot(
  { member, counters: { backup } }: Pick<ViewDeps, 'member' | 'counters'>,
  respond: Respond,
): void {
  member.readIndex({
    context: backgroundContext,
    confirmed() {
      backup.wantedIndex = member.applied;
      backup.snapshotRequests++;
      respond(jsonResponse(jsonText({ index: member.applied })));
    },
    failed: (error) => respond(errorResponse(503, errors[error].text)),
  });
}
