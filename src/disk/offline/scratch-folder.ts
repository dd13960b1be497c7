/**
 * The hidden folders in which tools keep temporary files. They hold a cluster's data, so a command removes its own even
 * if it is interrupted, and removes any that a killed command left behind.
 *
 * Invariant: a folder's `lock` file is locked before it is renamed into place, and until its command ends.
 */
import { closeSync, lstatSync, mkdtempSync, openSync, readdirSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { basename, join } from 'node:path';
import { checkLockSupport, renameNow, tryLock } from '../platform.js';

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

const openFolders = new Set<ScratchFolder>();

export function makeScratchFolder(parent: string): ScratchFolder {
  removeAbandonedFolders(parent);
  const path = mkdtempSync(join(parent, prefix));
  let lock = takeLock(path);
  const folder = {
    path,
    remove() {
      // NFS cannot remove a folder while one of its files is open.
      if (lock !== undefined) closeSync(lock);
      lock = undefined;
      removeFolder(path);
      if (openFolders.delete(folder) && openFolders.size === 0) setExitHandlers('off');
    },
  };
  if (openFolders.size === 0) setExitHandlers('on');
  openFolders.add(folder);
  return folder;
}

function setExitHandlers(action: 'on' | 'off'): void {
  process[action]('exit', removeOpenFolders);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process[action](signal, exitOnSignal);
}

function removeOpenFolders(): void {
  for (const folder of openFolders) folder.remove();
}

/** Exits, unless the program handles the signal itself, as it does with SIGHUP under `nohup`. */
function exitOnSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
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

/** Whether another running command has a scratch folder in `parent`. */
export function isUsedByOthers(parent: string): boolean {
  const own = [...openFolders].map(({ path }) => basename(path));
  return readdirSync(parent)
    .filter((name) => name.startsWith(prefix) && !own.includes(name))
    .some((name) => orElse(() => stateOf(join(parent, name)).lock === 'held', false));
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
