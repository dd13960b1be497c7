/**
 * The hidden folders in which a backup is unpacked. They hold decrypted data, so each command removes any that a killed
 * command left behind.
 *
 * Invariant: a folder's `lock` file is locked before it is renamed into place, and until its command ends.
 */
import { closeSync, lstatSync, mkdtempSync, openSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checkLockSupport, renameNow, tryLock } from '../disk/platform.js';

const prefix = '.quorate-restore-';
const lockName = 'lock';

export interface ScratchFolder {
  readonly path: string;
  remove(): void;
}

export interface FolderState {
  /** True for a directory that this user owns. False for a symlink. */
  readonly isOwn: boolean;
  /** `unknown` if there is no lock file, or if it cannot be tested. */
  readonly lock: 'held' | 'free' | 'unknown';
}

export const isAbandoned = ({ isOwn, lock }: FolderState): boolean => isOwn && lock === 'free';

export function makeScratchFolder(parent: string): ScratchFolder {
  const path = mkdtempSync(join(parent, prefix));
  let lock = takeLock(path);
  return {
    path,
    remove() {
      // NFS cannot remove a folder while one of its files is open.
      if (lock !== undefined) closeSync(lock);
      lock = undefined;
      removeFolder(path);
    },
  };
}

/** Creates and locks the lock file. If locking is unsupported there is none, so no other command removes the folder. */
function takeLock(folder: string): number | undefined {
  if (checkLockSupport() !== undefined) return undefined;
  const tempPath = join(folder, `${lockName}.new`);
  let file: number | undefined;
  try {
    file = openSync(tempPath, 'wx', 0o600);
    if (tryLock(file, 'exclusive')) renameNow(tempPath, join(folder, lockName));
  } catch {
    // The file system has no locks.
  }
  return file;
}

/** Removes the folders in `parent` that killed commands have left. Never throws. */
export function removeAbandonedFolders(parent: string): void {
  for (const name of orElse(() => readdirSync(parent), [])) {
    const path = join(parent, name);
    if (name.startsWith(prefix)) orElse(() => isAbandoned(stateOf(path)) && removeFolder(path), undefined);
  }
}

function stateOf(path: string): FolderState {
  const stats = lstatSync(path);
  const isOwn = stats.isDirectory() && stats.uid === (process.geteuid?.() ?? stats.uid);
  return {
    isOwn,
    lock: isOwn && checkLockSupport() === undefined ? orElse(() => testLock(path), 'unknown') : 'unknown',
  };
}

function testLock(folder: string): FolderState['lock'] {
  const file = openSync(join(folder, lockName), 'r+');
  try {
    return tryLock(file, 'exclusive') ? 'free' : 'held';
  } finally {
    closeSync(file);
  }
}

/** Removes the lock file last, so that the next command can finish an interrupted removal. */
function removeFolder(folder: string): void {
  const contents = orElse(() => readdirSync(folder), []).filter((name) => name !== lockName);
  for (const name of [...contents, '']) rmSync(join(folder, name), { recursive: true, force: true, maxRetries: 3 });
}

function orElse<T>(action: () => T, fallback: T): T {
  try {
    return action();
  } catch {
    return fallback;
  }
}
