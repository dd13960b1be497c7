/**
 * Ensures that only one process uses a data directory, by a lock on the file `member/pid`. The kernel releases it when
 * the process ends, even by `kill -9`, and it holds across containers that share the volume.
 *
 * Other programs take other locks, so these are checked too:
 *
 * - Quorate 0.8.0 binds an abstract socket on Linux, and has no other lock on Alpine or in Deno. The socket is only
 *   visible within a network namespace.
 * - A Go etcd locks the segments of its log, which may be elsewhere, and takes a `flock` on its database.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, ftruncateSync, openSync, readdirSync, readFileSync, statSync, writeSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { loadKoffi } from '../os/native-packages.js';
import { requireLockSupport, tryLock } from '../platform.js';

export interface DataDirLock {
  release(): void;
}

/** The lock holder's name in messages, if the holder is a member in this process. */
export const thisProcess = 'this process';

export const pidFileOf = (dataDir: string): string => join(dataDir, 'member', 'pid');

/** Directories that are locked by members in this process. */
const lockedDirs = new Set<string>();

function identityOf(dataDir: string): string {
  const { dev, ino } = statSync(dataDir, { bigint: true });
  return `${dev}-${ino}`;
}

/** Locks the directory, or returns the name of its current owner. `member/` must exist. */
export async function lockDataDir(dataDir: string): Promise<DataDirLock | string> {
  const identity = identityOf(dataDir);
  if (lockedDirs.has(identity)) return thisProcess;
  lockedDirs.add(identity);
  const unlocks: (() => unknown)[] = [() => lockedDirs.delete(identity)];
  const release = () => {
    for (const step of unlocks.splice(0)) step();
  };
  try {
    const owner = await lockAgainstOthers(dataDir, identity, unlocks);
    if (owner === undefined) return { release };
    release();
    return owner;
  } catch (cause) {
    release();
    throw cause;
  }
}

/** Takes the locks, or returns the name of their current holder. Adds a release function to `unlocks` for each lock. */
async function lockAgainstOthers(
  dataDir: string,
  identity: string,
  unlocks: (() => unknown)[],
): Promise<string | undefined> {
  const socket = await bindAbstractSocket(identity);
  if (socket === 'taken') return describeHolder(dataDir);
  unlocks.push(() => socket?.close());
  const owner = fileLockHolder(dataDir);
  if (owner !== undefined) return owner;
  const path = pidFileOf(dataDir);
  const file = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  unlocks.push(() => closeSync(file));
  try {
    if (!tryLock(file, 'exclusive')) return describeHolder(dataDir);
  } catch (cause) {
    throw new Error(`cannot lock ${path}: ${errorText(cause)}; use a file system that supports locking`, { cause });
  }
  ftruncateSync(file, 0);
  try {
    writeSync(file, `${process.pid} ${hostname()}\n`);
  } catch {
    // The holder's name is only informational, and a full disk must not prevent operators from freeing space.
  }
  return undefined;
}

/**
 * Returns the name of the process that uses the directory, or undefined if there is none. Unlike `lockDataDir`, it
 * changes nothing, so that it also works on a read-only file system. Rejects if this process cannot test locks.
 */
export async function lockHolder(dataDir: string): Promise<string | undefined> {
  requireLockSupport();
  const identity = identityOf(dataDir);
  if (lockedDirs.has(identity)) return thisProcess;
  const socket = await bindAbstractSocket(identity);
  if (socket === 'taken') return describeHolder(dataDir);
  socket?.close();
  return fileLockHolder(dataDir);
}

function fileLockHolder(dataDir: string): string | undefined {
  const isLocked = (file: number) => !tryLock(file, 'shared');
  const hasFlock = process.platform === 'linux' ? isFlocked : isLocked;
  if (probe(pidFileOf(dataDir), isLocked)) return describeHolder(dataDir);
  const wal = join(dataDir, 'member', 'wal');
  const segment = namesIn(wal).findLast((name) => name.endsWith('.wal'));
  const database = join(dataDir, 'member', 'snap', 'db');
  const isLockedByEtcd =
    (segment !== undefined && probe(join(wal, segment), isLocked)) ||
    isListedAsFlocked(database) ||
    probe(database, hasFlock);
  return isLockedByEtcd ? 'a Go etcd' : undefined;
}

/** Tests whether a file is locked. Returns false if it is missing, or its locks are not visible. */
function probe(path: string, isLocked: (file: number) => boolean): boolean {
  let file: number | undefined;
  try {
    if (!statSync(path).isFile()) return false;
    file = openSync(path, 'r');
    return isLocked(file);
  } catch {
    return false;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

const linux = { lockShared: 1, lockNonblocking: 4, wouldBlock: 11 } as const;

/** Tests for a `flock`, which is independent of our locks on Linux. Falls back to `flock(1)` without Koffi. */
function isFlocked(file: number): boolean {
  try {
    const koffi = loadKoffi();
    const flock = koffi.load(null).func('int flock(int, int)');
    return flock(file, linux.lockShared | linux.lockNonblocking) !== 0 && koffi.errno() === linux.wouldBlock;
  } catch {
    return spawnSync('flock', ['-n', '-s', '3'], { stdio: ['ignore', 'ignore', 'ignore', file] }).status === 1;
  }
}

/** Checks `/proc/locks`, which needs neither Koffi nor a program, but lists only the locks of visible processes. */
function isListedAsFlocked(path: string): boolean {
  try {
    const { dev, ino } = statSync(path);
    const major = ((dev >>> 8) & 0xfff).toString(16).padStart(2, '0');
    const minor = ((dev & 0xff) | ((dev >>> 12) & 0xfff00)).toString(16).padStart(2, '0');
    // Example: `1: FLOCK  ADVISORY  WRITE 4711 fd:01:131 0 EOF`. Waiting processes have an arrow after the number.
    const held = new RegExp(`^\\d+: \\S+\\s+\\S+\\s+WRITE\\s+\\S+\\s+${major}:${minor}:${ino}\\s`, 'm');
    return held.test(readFileSync('/proc/locks', 'utf8'));
  } catch {
    return false;
  }
}

/** Describes the lock holder. It names the host if that differs, because a PID means little in another container. */
function describeHolder(dataDir: string): string {
  try {
    const [, pid, host] = /^(\d+) (\S+)\n/.exec(readFileSync(pidFileOf(dataDir), 'utf8')) ?? [];
    if (pid !== undefined) return host === hostname() ? `process ${pid}` : `process ${pid} on ${host}`;
  } catch {
    // The holder has not created the file yet.
  }
  return 'another process';
}

/** Binds a socket name exclusively. Resolves to undefined if the platform does not support that. */
function bindAbstractSocket(identity: string): Promise<Server | 'taken' | undefined> {
  if (process.platform !== 'linux') return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const server = createServer((connection) => connection.destroy());
    // A sandbox may forbid such sockets. The file lock does not need them.
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRINUSE' ? 'taken' : undefined));
    server.listen({ path: `\0quorate-data-${identity}`, exclusive: true }, () => {
      server.unref();
      resolve(server);
    });
  });
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}
