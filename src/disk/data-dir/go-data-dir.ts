/**
 * Detects the data directory of a Go etcd. We can read its log, but cannot serve from its bbolt database.
 *
 * After a conversion, a folder takes the place of that database. A Go etcd cannot open it, so it never serves stale
 * data. A script that copies the file as a backup fails too, but a copy of the entire directory works, such as the one
 * that `kubeadm upgrade` makes.
 *
 * The placeholder was a dangling symlink in releases 0.3.0 and 0.4.0, and a text file in 0.2.0.
 *
 * A rename cannot replace a file with a folder, so the folder is staged next to the path. After a crash in between, the
 * next start moves it in. Until then etcd finds no database, so it serves no stale data.
 */
import { basename, dirname, join } from 'node:path';
import { text, utf8 } from '../../base/bytes.js';
import { Unservable } from '../../base/storage/unservable.js';
import { type Io, readFileNow, writeFileNow } from '../io.js';
import { nodeIo } from '../node-io.js';
import { codeOf } from '../platform.js';
import { catalogIn } from '../values/catalog-entries.js';
import { folderInUse } from '../values/replace-values.js';
import { snapFolderOf, valuesFolderOf } from './layout.js';

/** The target of the placeholder that was a link. */
const linkTarget = 'converted-by-quorate/back-up-with-etcdctl-snapshot-save';
const noticePrefix = 'This is not a database';
const notice = `${noticePrefix}: Quorate has converted this data directory, and etcd cannot use it.
For a backup, run "etcdctl snapshot save". To go back to etcd, run "quorateutl export".
`;
/** A file that explains the placeholder folder. It also keeps copy tools from skipping the folder as empty. */
const readme = 'README';
/** The size limit of the placeholder text. Every database is larger. */
const noticeBytesMax = 1000;

/** The file with a Go etcd's state. */
export const databaseIn = (dir: string): string => join(snapFolderOf(dir), 'db');

const stagingIn = (dir: string): string => `${databaseIn(dir)}.quorate-new`;
const isFolder = (io: Io, path: string): boolean => io.exists(path) && io.statNow(path)?.isFolder === true;

function isNoticeFile(io: Io, path: string): boolean {
  const stats = io.exists(path) ? io.statNow(path) : undefined;
  return (
    stats?.isFolder === false &&
    stats.sizeBytes <= noticeBytesMax &&
    text(readFileNow(io, path)).startsWith(noticePrefix)
  );
}

export const hasGoDatabase = (dir: string, io = nodeIo): boolean =>
  io.exists(databaseIn(dir)) && !isFolder(io, databaseIn(dir)) && !isNoticeFile(io, databaseIn(dir));

/** Whether `dir` has an etcd database and no Quorate catalog. Call this before startup creates missing files. */
export const isGoDataDir = (dir: string, io = nodeIo): boolean =>
  hasGoDatabase(dir, io) && !io.exists(catalogIn(folderInUse(valuesFolderOf(dir), io), io));

/** Replaces etcd's database, if there is one, with a placeholder that keeps etcd from starting. */
export function blockEtcdStartup(dir: string, io = nodeIo): void {
  const [path, staging] = [databaseIn(dir), stagingIn(dir)];
  if (isFolder(io, path)) return;
  if (!isFolder(io, staging)) io.makeFolderNow(staging);
  writeFileNow(io, join(staging, readme), utf8(notice));
  io.syncFolderNow(dirname(path));
  io.removeNow(path);
  io.renameNow(staging, path);
  io.syncFolderNow(dirname(path));
}

/** Replaces the placeholder of an older release, or completes an interrupted replacement. */
export function upgradePlaceholder(dir: string, io = nodeIo): void {
  const path = databaseIn(dir);
  const isOld = isNoticeFile(io, path) || io.linkTargetOf(path)?.endsWith(linkTarget) === true;
  try {
    if (isOld || isFolder(io, stagingIn(dir))) blockEtcdStartup(dir, io);
  } catch (cause) {
    // A full disk must not keep a member from starting. The next start tries again.
    if (codeOf(cause) !== 'ENOSPC' && codeOf(cause) !== 'EDQUOT') throw cause;
  }
}

/**
 * Throws if the placeholder folder has extra files, as when a runbook has copied a backup to the database's path. It
 * ignores hidden files, such as a file manager's.
 */
export function requireEmptyPlaceholder(dir: string, io = nodeIo): void {
  const path = databaseIn(dir);
  const name = isFolder(io, path)
    ? io.listNow(path).find((each) => each !== readme && !each.startsWith('.'))
    : undefined;
  if (name === undefined) return;
  throw new Unservable(
    `${join(path, name)} is not part of this member's data, and a backup is not restored by putting it there; nothing was changed`,
    'move the file away; to restore a backup, use quorateutl snapshot restore',
  );
}

/** Throws with advice if `path` is the `member/snap/db` of one of our members, or a copy of it. */
export function rejectDatabasePlaceholder(path: string): void {
  const isOurs =
    nodeIo.exists(path) && !isFolder(nodeIo, path)
      ? isNoticeFile(nodeIo, path)
      : nodeIo.linkTargetOf(path)?.endsWith(linkTarget) ||
        (basename(path) === 'db' && nodeIo.exists(join(path, '../values')));
  if (!isOurs) return;
  throw new Error(
    `${path} is not a database, because Quorate keeps no data in member/snap/db. ` +
      'Use "quoratectl snapshot save FILE", or "quorateutl snapshot save FILE --data-dir DIR" for a stopped member',
  );
}
