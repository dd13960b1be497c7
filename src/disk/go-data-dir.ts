/**
 * Detects the data directory of a Go etcd. We can read its log, but its state is in a database from which our members
 * cannot serve.
 *
 * After a conversion, a dangling link takes the place of that database. A Go etcd can neither open nor create it, so it
 * never serves stale data. A script that copies the file as a backup fails too. Release 0.2.0 wrote a short text
 * instead, and so do we on a file system without links.
 */
import { basename, dirname, join } from 'node:path';
import { text, utf8 } from '../base/bytes.js';
import { type Io, readFileNow } from './io.js';
import { snapFolderOf, valuesFolderOf } from './member-folders.js';
import { nodeIo } from './node-io.js';
import { UnfinishedFile } from './unfinished-file.js';
import { catalogIn } from './values/catalog-entries.js';
import { folderInUse } from './values/replacement.js';

/** The link points into a missing folder, so that no file can be created through it. */
const linkTarget = 'converted-by-quorate/back-up-with-etcdctl-snapshot-save';
const firstWords = 'This is not a database';
const notice = `${firstWords}: Quorate has converted this data directory, and etcd cannot use it.
For a backup, run "etcdctl snapshot save". To go back to etcd, run "quorateutl export".
`;
/** The size limit of the placeholder text. Every database is larger. */
const noticeBytesMax = 1000;

/** The file with a Go etcd's state. */
export const databaseIn = (dir: string): string => join(snapFolderOf(dir), 'db');

function isNotice(io: Io, path: string): boolean {
  const stats = io.exists(path) ? io.statNow(path) : undefined;
  return (
    stats?.isFolder === false && stats.sizeBytes <= noticeBytesMax && text(readFileNow(io, path)).startsWith(firstWords)
  );
}

export const hasGoDatabase = (dir: string, io = nodeIo): boolean =>
  io.exists(databaseIn(dir)) && !isNotice(io, databaseIn(dir));

/** Call this before startup creates any missing files. */
export const isGoDataDir = (dir: string, io = nodeIo): boolean =>
  hasGoDatabase(dir, io) && !io.exists(catalogIn(folderInUse(valuesFolderOf(dir), io), io));

/** Atomically replaces etcd's database, if there is one, with a placeholder that keeps etcd from starting. */
export function blockEtcdStartup(dir: string, io = nodeIo): void {
  if (replaceByLink(io, databaseIn(dir))) return;
  const file = new UnfinishedFile(databaseIn(dir), '.tmp', io);
  try {
    file.write(utf8(notice));
    file.finish();
  } finally {
    file.drop();
  }
}

export function replaceOldNotice(dir: string, io = nodeIo): void {
  if (isNotice(io, databaseIn(dir))) replaceByLink(io, databaseIn(dir));
}

/** Returns false if no link can be created. */
function replaceByLink(io: Io, path: string): boolean {
  const unfinished = `${path}.tmp`;
  io.removeNow(unfinished);
  if (!io.trySymlink(linkTarget, unfinished)) return false;
  io.renameNow(unfinished, path);
  io.syncFolderNow(dirname(path));
  return true;
}

/** Throws with advice if `path` is the `member/snap/db` of one of our members, or a copy of it. */
export function refuseDatabasePlaceholder(path: string): void {
  const isOurs = nodeIo.exists(path)
    ? isNotice(nodeIo, path)
    : nodeIo.linkTargetOf(path)?.endsWith(linkTarget) ||
      (basename(path) === 'db' && nodeIo.exists(join(path, '../values')));
  if (!isOurs) return;
  throw new Error(
    `${path} is not a database, because Quorate keeps no data in member/snap/db. ` +
      'Use "quoratectl snapshot save FILE", or "quorateutl snapshot save FILE --data-dir DIR" for a stopped member',
  );
}
