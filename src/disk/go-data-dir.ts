/**
 * Detects the data directory of a Go etcd. We can read its log, but its state is in a database from which our members
 * cannot serve.
 *
 * After a conversion, a short text takes the place of that database. A Go etcd cannot open it, so it never serves the
 * data as they were before.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../base/bytes.js';
import { snapFolderOf, valuesFolderOf } from './member-folders.js';
import { UnfinishedFile } from './unfinished-file.js';
import { catalogIn } from './values/catalog.js';
import { folderInUse } from './values/replacement.js';

const firstWords = 'This is not a database';
const notice = `${firstWords}: Quorate has converted this data directory, and etcd cannot use it.
For a backup, run "etcdctl snapshot save". To go back to etcd, run "quorateutl export".
`;
/** Less than the smallest database. */
const noticeBytesMax = 1000;

/** The file with a Go etcd's state. */
export const databaseIn = (dir: string): string => join(snapFolderOf(dir), 'db');

export function hasGoDatabase(dir: string): boolean {
  const path = databaseIn(dir);
  if (!existsSync(path)) return false;
  return statSync(path).size > noticeBytesMax || !readFileSync(path, 'latin1').startsWith(firstWords);
}

/** Call this before a start creates missing files. */
export const isGoDataDir = (dir: string): boolean =>
  hasGoDatabase(dir) && !existsSync(catalogIn(folderInUse(valuesFolderOf(dir))));

/** Replaces the database, if there is one, in a single step. */
export function keepGoOut(dir: string): void {
  const file = new UnfinishedFile(databaseIn(dir), '.tmp');
  try {
    file.write(utf8(notice));
    file.finish();
  } finally {
    file.drop();
  }
}
