/** Rejects a backup location in the member's own directories. It would be lost with them, and block a restore. */
import { realpathSync } from 'node:fs';
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { parseLocation } from './location.js';

export interface OwnFolders {
  readonly dataDir: string;
  /** Empty if the log is in the data directory. */
  readonly walDir: string;
}

/** Compares paths without accessing the location, because a hung mount must not delay startup. */
export function checkOutsideOwnFolders(to: string, { dataDir, walDir }: OwnFolders): string | undefined {
  const location = parseLocation(to);
  if (!location.ok || location.value.kind !== 'folder') return undefined;
  const { path } = location.value;
  const contains = (dir: string) => dir !== '' && [resolve(dir), realPath(dir)].some((each) => isInside(path, each));
  const own = contains(dataDir) ? `the data directory ${dataDir}` : contains(walDir) && `the WAL directory ${walDir}`;
  return own ? `${path} is inside ${own}, and would be lost with it: choose a folder on another disk` : undefined;
}

function isInside(path: string, folder: string): boolean {
  const relativePath = relative(folder, resolve(path));
  return !isAbsolute(relativePath) && relativePath.split(sep)[0] !== '..';
}

function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return resolve(path);
  }
}
