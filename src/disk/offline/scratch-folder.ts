/**
 * The hidden folders in which tools keep temporary files. They hold a cluster's data, so a command removes its own even
 * if it is interrupted, and removes any that a killed command left behind.
 *
 * Invariant: a folder's `lock` file is locked before it is renamed into place, and until its command ends. The file
 * names the host and the mount, because on some shared storage a lock shows nowhere else.
 */
import {
  closeSync,
  lstatSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { constants, hostname } from 'node:os';
import { basename, join } from 'node:path';
import { checkLockSupport, renameNow, tryLock } from '../platform.js';
import { raiseAtExit } from './raise-at-exit.js';

const prefix = '.quorate-restore-';
const lockName = 'lock';
/** A folder from elsewhere, whose lock proves nothing, counts as in use until it has been unchanged for this long. */
const remoteIdleMsMax = 3_600_000;

export interface ScratchFolder {
  readonly path: string;
  remove(): void;
}

export interface FolderState {
  /** True for a directory that this user owns. False for a symlink. */
  readonly isOwn: boolean;
  /** `unknown` if there is no lock file, or if it cannot be tested from here. */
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
      openFolders.delete(folder);
      // A signal that arrived during synchronous work is delivered in the next turn, and only if its handler remains.
      setImmediate(() => setImmediate(() => openFolders.size === 0 && setExitHandlers('off')));
    },
  };
  if (!process.listeners('exit').includes(removeOpenFolders)) setExitHandlers('prependListener');
  openFolders.add(folder);
  return folder;
}

/** The signal handler comes first, so that it also sees handlers that remove themselves when they run. */
function setExitHandlers(action: 'prependListener' | 'off'): void {
  process[action === 'off' ? 'off' : 'on']('exit', removeOpenFolders);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process[action](signal, exitOnSignal);
}

function removeOpenFolders(): void {
  for (const folder of openFolders) folder.remove();
}

/**
 * Exits, unless the program handles the signal itself, as it does with SIGHUP under `nohup`. The launcher's handler for
 * PID 1 does not count, because it too leaves the signal to any other handler.
 */
function exitOnSignal(signal: NodeJS.Signals): void {
  if (process.listeners(signal).some((each) => each !== exitOnSignal && !('isDefaultAction' in each))) return;
  raiseAtExit(signal);
  process.exit(128 + constants.signals[signal]);
}

/** Creates and locks the lock file. If locking is unsupported there is none, so no other command removes the folder. */
function takeLock(folder: string): number | undefined {
  if (checkLockSupport() !== undefined) return undefined;
  const tempPath = join(folder, `${lockName}.new`);
  let file: number | undefined;
  try {
    file = openSync(tempPath, 'wx', 0o600);
    writeFileSync(file, lockScopeOf(folder));
    if (tryLock(file, 'exclusive')) renameNow(tempPath, join(folder, lockName));
  } catch {
    // The file system has no locks, or is full.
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
    if (!tryLock(file, 'exclusive')) return 'held';
    // An older release leaves the file empty.
    const isLocal = ['', lockScopeOf(folder)].includes(readFileSync(file, 'utf8'));
    return isLocal || isIdle(folder) ? 'free' : 'unknown';
  } finally {
    closeSync(file);
  }
}

const lockScopeOf = (folder: string): string => `${hostname()} ${statSync(folder).dev}`;

const isIdle = (folder: string): boolean =>
  ['', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })].every(
    (name) => Date.now() - lstatSync(join(folder, name)).mtimeMs > remoteIdleMsMax,
  );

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
