/**
 * A restore without `--wal-dir` puts its log into the data directory. If the member then starts with its usual
 * `--wal-dir`, it finds the old log there, and would apply those entries to the restored data a second time.
 */

import { Unservable } from '../../base/storage/unservable.js';
import { withoutPayloads } from '../../formats/wal/replay.js';
import { isFromBackup } from '../../member/log/recovered-log.js';
import { hasGoDatabase, isGoDataDir } from '../data-dir/go-data-dir.js';
import { logFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { etcdAppliedIndexOf } from '../offline/conversion.js';
import { openStoppedLog } from '../offline/stopped-log.js';
import { folderInUse } from '../values/replace-values.js';
import { checkCatalog } from '../values/stopped-catalog.js';
import { recoveredOf } from './member-log.js';
import { logExists } from './wal.js';

/**
 * Throws if `walDir` holds a log from before the restore. It accepts a copy of the restored log, and a member that has
 * run since the restore.
 */
export function rejectStaleLog(dataDir: string, walDir: string): void {
  const defaultWalDir = logFolderOf({ dataDir, walDir: '' });
  if (!logExists(defaultWalDir) || !logExists(walDir)) return;
  const restoredAt = restoredIndexOf(defaultWalDir);
  if (restoredAt === undefined || restoredIndexOf(walDir) !== undefined) return;
  // A copied restore leaves both a database and a value store, and either may be the restored one.
  const applied = [
    ...(hasGoDatabase(dataDir) ? [etcdAppliedIndexOf(dataDir)] : []),
    ...(isGoDataDir(dataDir) ? [] : [checkCatalog(folderInUse(valuesFolderOf(dataDir)))]),
  ];
  if (applied.every((index) => index > restoredAt)) return;
  throw new Unservable(
    `${dataDir} was restored with its log in ${defaultWalDir}, but ${walDir} has the log from before the restore; nothing was changed`,
    `move the old WAL out of ${walDir} and the files of ${defaultWalDir} into it, or start without --wal-dir`,
  );
}

/** The snapshot index of a freshly restored log. Undefined for any other log, and once a member has used it. */
function restoredIndexOf(directory: string): number | undefined {
  const log = openStoppedLog(directory, undefined, false, withoutPayloads);
  return typeof log !== 'string' && isFromBackup(recoveredOf(log)) ? log.snapshot.index : undefined;
}
