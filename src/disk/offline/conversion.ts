/**
 * Converts the data directory of a Go etcd in place, at a member's first start on it. The log stays where it is.
 *
 *     1. member/snap/values.new    filled from the database
 *     2. member/etcd-original      a data directory with etcd's files as they are now
 *     3. member/snap/values        the result of step 1, by a rename
 *     4. member/snap/db            replaced, so that a Go etcd does not start any more
 *
 * Rule: until step 4, etcd's own files are unchanged and no client was served. Either program can start after a kill at
 * any point. Quorate then restarts the conversion, because etcd may have run in between.
 */

import { existsSync, linkSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { uint64Of } from '../../base/bytes.js';
import { isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import type { MemoryPlan } from '../../base/memory-plan.js';
import { Unservable } from '../../base/storage/unservable.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { MembershipStore } from '../../cluster/store.js';
import { unreservedShare } from '../../diagnosis/thresholds.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { BoltError } from '../../formats/bolt/format.js';
import type { OpenedWal } from '../../formats/wal/open.js';
import { snapDbName } from '../../formats/wal/snap-file.js';
import { replayMembers } from '../../member/records/etcd-membership.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { stateFits } from '../../member/resources/state-size.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { DamagedFile } from '../damage.js';
import { blockEtcdStartup, databaseIn } from '../data-dir/go-data-dir.js';
import { snapFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { makeDurableFolders } from '../os/make-folders.js';
import { NodeDisk } from '../os/node-disk.js';
import { renameNow, syncFolderNow } from '../platform.js';
import { reportProgress } from '../progress-channel.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { freeBytesOf } from '../values/held-files.js';
import { folderInUse, recoverReplacement } from '../values/replace-values.js';
import { checkCatalog } from '../values/stopped-catalog.js';
import { openStoredValues, type StoredValues } from '../values/stored-values.js';
import { identityOf, recoveredOf } from '../wal/member-log.js';
import { logExists } from '../wal/wal.js';
import { copyDurably } from './durable-copy.js';
import { checkV2Data, importGoState, importV2Data, type V2Options } from './go-state.js';
import { readBoltRecord } from './rewritten-database.js';
import { newestSnapshot, openStoppedLog } from './stopped-log.js';
import { diskWriteErrorOf, onFatal, rejectOnWriteFailure } from './tool-failure.js';

interface ConversionOptions extends V2Options {
  readonly dataDir: string;
  /** The WAL directory. */
  readonly walDir: string;
  readonly log: Logger;
  readonly budget: MemoryPlan;
}

/** The folder that keeps etcd's original files, until an operator deletes it. */
export const etcdOriginalDir = (dataDir: string): string => join(dataDir, 'member', 'etcd-original');

const progressEveryMs = 2000;
/** Extra space for the member's first writes. */
const spareBytes = 8 << 20;

/** Converts a locked directory that contains etcd's database. If this fails, etcd can still use the directory. */
export async function convertFromEtcd(conversion: ConversionOptions): Promise<void> {
  const { dataDir, walDir } = conversion;
  // Releases with formats 1 and 2 served a new etcd directory by replaying its log, and left etcd's database in place.
  const applied = checkCatalog(folderInUse(valuesFolderOf(dataDir)));
  const etcdApplied = etcdAppliedIndexOf(dataDir);
  if (applied > etcdApplied && etcdApplied > 0) keepOlderDatabase(conversion);
  // etcd creates its database before its log, and may have been killed in between.
  if (applied > etcdApplied || (etcdApplied === 0 && !logExists(walDir))) blockEtcdStartup(dataDir);
  else await convertInPlace(conversion);
}

/** Keeps an outdated etcd database. It may be the only copy of a backup that a runbook has copied there. */
function keepOlderDatabase({ dataDir, log }: ConversionOptions): void {
  const path = databaseIn(dataDir);
  const remedy = 'to restore a backup, use quorateutl snapshot restore';
  // A snapshot file has a SHA-256 hash after its pages.
  if (statSync(path).size % 512 === 32)
    throw new Unservable(
      `${path} is a snapshot file, but this member has newer data; nothing was changed`,
      `move the file away; ${remedy}`,
    );
  const keptPath = `${path}.ignored-${Date.now()}`;
  if (!tryLink(path, keptPath)) copyDurably(path, keptPath);
  log.warn('ignored an older etcd database', { path: keptPath, remedy });
}

export function etcdAppliedIndexOf(dataDir: string): number {
  try {
    const recorded = readBoltRecord(databaseIn(dataDir), appliedKey);
    return recorded === undefined ? 0 : uint64Of(recorded);
  } catch (cause) {
    throw cause instanceof BoltError ? new DamagedFile(databaseIn(dataDir), errorText(cause), { cause }) : cause;
  }
}

async function convertInPlace(conversion: ConversionOptions): Promise<void> {
  const { dataDir, walDir, log } = conversion;
  const startedMs = performance.now();
  reportProgress();
  const wal = openLog(conversion);
  // Lock the log, to detect a Go etcd that is running in another container and to keep one from starting.
  const lock = new NodeDisk({ locksFiles: true }).open(join(walDir, lastSegmentOf(wal)));
  const [values, original] = [valuesFolderOf(dataDir), etcdOriginalDir(dataDir)];
  const [newValues, newOriginal] = [`${values}.new`, `${original}.new`];
  try {
    const hasV2 = checkV2Data(dataDir, recoveredOf(wal), conversion);
    for (const leftover of [newValues, newOriginal]) rmSync(leftover, { recursive: true, force: true });
    requireConversionSpace(conversion, wal);
    log.info('converting the data directory of etcd', { 'data-dir': dataDir });
    await rejectOnWriteFailure(() => importValues(newValues, conversion, { wal, hasV2 }));
    copyOriginal(newOriginal, conversion, wal);
    recoverReplacement(values);
    replaceFolder(newOriginal, original);
    replaceFolder(newValues, values);
    blockEtcdStartup(dataDir);
  } catch (cause) {
    for (const leftover of [newValues, newOriginal]) rmSync(leftover, { recursive: true, force: true });
    if (cause instanceof BoltError) throw new DamagedFile(databaseIn(dataDir), errorText(cause), { cause });
    throw (isBug(cause) ? undefined : diskWriteErrorOf(dataDir, cause)) ?? cause;
  } finally {
    lock.close();
  }
  log.info('converted the data directory of etcd', { took: printDuration(performance.now() - startedMs) });
}

function openLog({ dataDir, walDir, budget }: ConversionOptions): OpenedWal {
  if (!logExists(walDir)) {
    throw new Unservable(
      `the data directory has an etcd database, but there is no log in ${walDir}`,
      `start with the --wal-dir that etcd used; if only the database is left, run ${shellCommand('quorateutl snapshot restore', databaseIn(dataDir), { 'skip-hash-check': true })}`,
    );
  }
  const payloads = {
    applied: etcdAppliedIndexOf(dataDir),
    appliedBytesMax: 0,
    unappliedBytesMax: budget.unappliedLogBytes,
  };
  const wal = openStoppedLog(walDir, newestSnapshot(snapFolderOf(dataDir)), false, payloads);
  if (typeof wal === 'string') throw new DamagedFile(walDir, wal);
  if ((wal.omittedTo ?? 0) > payloads.applied) {
    throw new Unservable(
      `etcd has left more unapplied entries in ${walDir} than fit in the memory limit of ${printBytes(budget.limitBytes)}; nothing was changed`,
      'start etcd once more and stop it when it has caught up, or raise the memory limit',
    );
  }
  return wal;
}

const lastSegmentOf = ({ tail }: OpenedWal): string => tail.segments.at(-1)?.name ?? '';

/**
 * Throws unless there is space for the value files, which are about as large as the database's contents, and for the
 * etcd files that must be copied instead of linked.
 */
function requireConversionSpace({ dataDir, walDir }: ConversionOptions, wal: OpenedWal): void {
  const isOnOtherDisk = statSync(walDir).dev !== statSync(dataDir).dev;
  const copied = isOnOtherDisk ? wal.tail.segments.map(({ name }) => name) : [lastSegmentOf(wal)];
  const logBytes = copied.reduce((bytes, name) => bytes + statSync(join(walDir, name)).size, 0);
  const free = freeBytesOf(dataDir);
  // Avoid reading the database if there is space for the entire file, including its free pages.
  if (free >= statSync(databaseIn(dataDir)).size + logBytes + spareBytes) return;
  const needed = contentBytesOf(databaseIn(dataDir)) + logBytes + spareBytes;
  if (free >= needed) return;
  throw new Unservable(
    `converting the data directory of etcd needs ${printBytes(needed)} of free space, but ${dataDir} has ${printBytes(free)}; nothing was changed`,
    `free up space, or convert onto another disk with ${shellCommand('quorateutl adopt', dataDir, { 'data-dir': 'NEW' })}`,
  );
}

function contentBytesOf(path: string): number {
  const source = new DatabaseFile(path);
  try {
    let bytes = 0;
    for (const buckets = new BoltFile(source).buckets(); buckets.next();) {
      if (!buckets.isBucket) continue;
      for (const cursor = buckets.open(); cursor.next();) bytes += cursor.page.valueEnd - cursor.page.keyStart;
    }
    return bytes;
  } finally {
    source.close();
  }
}

async function importValues(
  folder: string,
  conversion: ConversionOptions,
  { wal, hasV2 }: { readonly wal: OpenedWal; readonly hasV2: boolean },
): Promise<void> {
  const { dataDir, walDir, log } = conversion;
  let reportAtMs = performance.now() + progressEveryMs;
  const progress = (done: number, total: number) => {
    if (performance.now() < reportAtMs) return;
    reportAtMs = performance.now() + progressEveryMs;
    log.info('still converting the data directory of etcd', { done: printBytes(done), total: printBytes(total) });
  };
  const values = openStoredValues(folder, { onFatal });
  try {
    await importGoState({ dataDir, log: recoveredOf(wal) }, values, progress);
    const applied = readRecordedNumber(values, appliedKey);
    const { index } = wal.snapshot;
    const last = wal.entries.at(-1)?.index ?? index;
    if (applied > last)
      throw new DamagedFile(
        walDir,
        `the log stops at entry ${last}, but the database is at entry ${applied}; if etcd was killed while it caught up, start it once more, and stop it when it is healthy`,
      );
    if (applied < index && !existsSync(join(snapFolderOf(dataDir), snapDbName(index))))
      throw new DamagedFile(
        databaseIn(dataDir),
        `it stops at entry ${applied}, but the log begins after entry ${index}`,
      );
    if (conversion.forceNewCluster !== true) rejectTooOld(values, dataDir, wal);
    if (hasV2)
      await importV2Data({ dataDir, log: recoveredOf(wal), self: identityOf(wal).memberId }, values, conversion);
    rejectTooLarge(values, conversion);
  } finally {
    await values.close();
  }
  syncFolderNow(folder);
}

function rejectTooLarge(values: StoredValues, { dataDir, budget }: ConversionOptions): void {
  if (stateFits(values, unreservedShare * budget.stateBytes)) return;
  throw new Unservable(
    `the keys, revisions and leases in ${dataDir} do not fit in the memory limit of ${printBytes(budget.limitBytes)}; nothing was changed`,
    'raise the memory limit, or delete keys and compact the history with etcd first',
  );
}

/** Rejects a 3.4 cluster, whose members would stop permanently at the first entry that a later version proposes. */
function rejectTooOld(values: StoredValues, dataDir: string, { entries }: OpenedWal): void {
  const members = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, members);
  const applied = readRecordedNumber(values, appliedKey);
  replayMembers(
    members,
    entries.filter(({ index }) => index > applied),
  );
  if (members.list().length <= 1 || !/^3\.[1-4]\./.test(members.version ?? '')) return;
  throw new Unservable(
    `${dataDir} belongs to a cluster of version ${members.version}, whose other members would crash if this one joined; nothing was changed`,
    'upgrade the cluster to etcd 3.5 first, or stop all members and convert each with quorateutl adopt',
  );
}

/** Copies etcd's files. Immutable files are hard-linked, so they take no extra space. */
function copyOriginal(to: string, { dataDir, walDir }: ConversionOptions, wal: OpenedWal): void {
  const snap = snapFolderOf(dataDir);
  const files = {
    snap: readdirSync(snap)
      .filter((name) => /^db$|\.snap(\.db)?$/.test(name))
      .map((name) => join(snap, name)),
    wal: wal.tail.segments.map(({ name }) => join(walDir, name)),
  };
  for (const [name, paths] of Object.entries(files)) {
    const folder = join(to, 'member', name);
    makeDurableFolders(folder);
    for (const path of paths) {
      const copy = join(folder, basename(path));
      if (basename(path) === lastSegmentOf(wal) || !tryLink(path, copy)) copyDurably(path, copy);
      reportProgress();
    }
    syncFolderNow(folder);
  }
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch {
    return false;
  }
}

function replaceFolder(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  renameNow(from, to);
  syncFolderNow(join(to, '..'));
}
