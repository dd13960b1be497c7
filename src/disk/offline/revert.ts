/**
 * Converts a data directory back to etcd's format in place, for a pod's init container.
 *
 *     1. reverting/member    written by an export
 *     2. member.quorate      Quorate's `member`, renamed; numbered if the name is taken
 *     3. member              the result of step 1, by a rename
 *
 * If `--wal-dir` is `DIR/wal`, as in etcd's manual, the exported log ends up there too. Step 1 leaves it in
 * `reverting/wal`, and step 3 first renames `wal` to `wal.quorate`, then `reverting/wal` to `wal`.
 *
 * Rule: none of Quorate's files is changed or deleted, and a repeated run completes an interrupted one. etcd must not
 * start before a run has succeeded, because it would find no data between steps 2 and 3.
 */
import { existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { compareVersions, parseVersion, shortVersion, type Version, versionText } from '../../cluster/version.js';
import { hasGoDatabase } from '../data-dir/go-data-dir.js';
import { logFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { removeEmptyFolders, revertFolderOf } from '../data-dir/new-directory.js';
import { isMountPoint, renameNow, syncFolderNow } from '../platform.js';
import { folderInUse } from '../values/replace-values.js';
import { checkCatalog } from '../values/stopped-catalog.js';
import { logExists } from '../wal/wal.js';
import { etcdAppliedIndexOf } from './conversion.js';
import { type ConvertOptions, exportDirectory } from './converted-directory.js';

export interface RevertState {
  /** Whose data `member/` holds. `both`: it has an etcd database, but Quorate's values are newer. */
  readonly member: 'missing' | 'etcd' | 'quorate' | 'both';
  readonly hasExport: boolean;
  readonly hasQuorateCopy: boolean;
}

export type RevertStep = 'none' | 'export' | 'finish' | { readonly error: string };

export function nextRevertStep({ member, hasExport, hasQuorateCopy }: RevertState): RevertStep {
  switch (member) {
    case 'etcd':
      return 'none';
    // An earlier export is never reused, because Quorate may have run since.
    case 'quorate':
      return 'export';
    case 'both':
      return { error: "has an etcd database that is older than Quorate's data: start Quorate on it once" };
    case 'missing':
      return hasExport && hasQuorateCopy ? 'finish' : { error: "has no member's data" };
  }
}

export interface LogLocations {
  readonly inMember: boolean;
  readonly besideMember: boolean;
}

/** Chooses the log to export, preferring `member/wal`. The export fails if that log is older than the data. */
export const logToRevert = ({ inMember, besideMember }: LogLocations): keyof LogLocations | 'none' =>
  inMember ? 'inMember' : besideMember ? 'besideMember' : 'none';

const logName = 'wal';
const quorateCopyName = 'member.quorate';

export function revertStateOf(dataDir: string): RevertState {
  return {
    member: memberFormatOf(dataDir),
    hasExport: hasGoDatabase(revertFolderOf(dataDir)),
    hasQuorateCopy: existsSync(dataDir) && readdirSync(dataDir).some((name) => name.startsWith(quorateCopyName)),
  };
}

function memberFormatOf(dataDir: string): RevertState['member'] {
  if (!existsSync(join(dataDir, 'member'))) return 'missing';
  if (!hasGoDatabase(dataDir)) return 'quorate';
  // An interrupted conversion leaves values that are no newer than etcd's database.
  const applied = checkCatalog(folderInUse(valuesFolderOf(dataDir)));
  return applied > 0 && applied > etcdAppliedIndexOf(dataDir) ? 'both' : 'etcd';
}

/** Steps 1 and 2: exports a locked directory, then moves Quorate's files aside, to the returned path `kept`. */
export async function exportAndMoveAside(
  dataDir: string,
  etcd: Version,
  progress: ConvertOptions['progress'],
): Promise<{ readonly kept: string; readonly hasV2Store: boolean }> {
  // The directory may have changed while this waited for the lock.
  if (nextRevertStep(revertStateOf(dataDir)) !== 'export') throw new Error(`${dataDir} has changed; try again`);
  const logFolder = logFolderOf({ dataDir, walDir: '' });
  const siblingLog = join(dataDir, logName);
  const log = logToRevert({ inMember: logExists(logFolder), besideMember: logExists(siblingLog) });
  if (log === 'none')
    throw new Error(
      `there is no log in ${logFolder}. If the member keeps it elsewhere, use "quorateutl export" with --wal-dir instead`,
    );
  // A mount point cannot be renamed, and renaming a link would leave Quorate's log where etcd may look for its own.
  if (log === 'besideMember' && (lstatSync(siblingLog).isSymbolicLink() || isMountPoint(siblingLog)))
    throw new Error(
      `${siblingLog} is a link or a mount point, so it cannot be replaced; nothing was changed. Use "quorateutl export" with --wal-dir instead`,
    );
  const to = revertFolderOf(dataDir);
  for (const name of ['member', logName, 'unfinished']) rmSync(join(to, name), { recursive: true, force: true });
  const walDir = log === 'besideMember' ? siblingLog : '';
  const exporting = exportDirectory({ from: dataDir, walDir, to, progress });
  const { clusterVersion = '', hasV2Store } = await exporting.catch((cause: unknown) => {
    if (log !== 'inMember' || !logExists(siblingLog)) throw cause;
    const advice = `both hold a log; if the member runs with --wal-dir, move ${logFolder} aside`;
    throw new Error(`${errorText(cause)}. ${logFolder} and ${siblingLog} ${advice}`, { cause });
  });
  const needed = parseVersion(clusterVersion);
  if (needed !== undefined && compareVersions(needed, etcd) > 0) {
    rmSync(to, { recursive: true });
    throw new Error(
      `the cluster has version ${shortVersion(clusterVersion)}, which this etcd cannot run (--etcd-version is ${shortVersion(versionText(etcd))}); nothing was changed`,
    );
  }
  if (walDir !== '') {
    renameNow(join(to, 'member', logName), join(to, logName));
    for (const folder of [join(to, 'member'), to]) syncFolderNow(folder);
  }
  const kept = unusedPath(join(dataDir, quorateCopyName));
  renameNow(join(dataDir, 'member'), kept);
  syncFolderNow(dataDir);
  return { kept, hasV2Store };
}

/** Step 3: moves the exported files into place. */
export function finishRevert(dataDir: string): void {
  const exported = revertFolderOf(dataDir);
  if (existsSync(join(exported, logName))) {
    const log = join(dataDir, logName);
    if (existsSync(log)) renameNow(log, unusedPath(`${log}.quorate`));
    syncFolderNow(dataDir);
    renameNow(join(exported, logName), log);
    for (const folder of [dataDir, exported]) syncFolderNow(folder);
  }
  renameNow(join(exported, 'member'), join(dataDir, 'member'));
  syncFolderNow(dataDir);
  removeEmptyFolders(exported, exported);
}

function unusedPath(first: string): string {
  let path = first;
  for (let number = 2; existsSync(path); number++) path = `${first}.${number}`;
  return path;
}
