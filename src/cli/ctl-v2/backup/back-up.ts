/**
 * Copies the v2 keys of etcd 3.5 or older into a new data directory. Starting on it with `--force-new-cluster` gives a
 * new cluster of one member.
 *
 *     member/snap/TERM-INDEX.snap    copied: the keys at the newest snapshot
 *     member/wal                     new: the later entries, without membership changes and v3 requests
 *     member/snap/db                 new: holds only a consistent index, so that etcd treats the log as applied to v3
 */
import { randomBytes } from 'node:crypto';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { uint64Bytes, utf8 } from '../../../base/bytes.js';
import type { ClusterId, MemberId } from '../../../base/ids.js';
import { silentLogger } from '../../../base/logger.js';
import { checksum } from '../../../disk/checksum.js';
import { databaseIn, isGoDataDir } from '../../../disk/data-dir/go-data-dir.js';
import { logFolderOf, snapFolderOf } from '../../../disk/data-dir/layout.js';
import { createDataDir, isEmptyDir } from '../../../disk/data-dir/new-directory.js';
import { ReadOnlyDisk } from '../../../disk/offline/read-only-disk.js';
import { readBoltRecord } from '../../../disk/offline/rewritten-database.js';
import { newestSnapshot, openStoppedLog } from '../../../disk/offline/stopped-log.js';
import { AtomicFile } from '../../../disk/os/atomic-file.js';
import { NodeDisk } from '../../../disk/os/node-disk.js';
import { BoltPlan, BoltWriter } from '../../../formats/bolt/bolt-writer.js';
import { makeDataDirectory } from '../../../formats/wal/data-directory.js';
import { createWal, type OpenedWal } from '../../../formats/wal/open.js';
import { metadataBytes } from '../../../formats/wal/records.js';
import { SnapDirectory } from '../../../formats/wal/snap-directory.js';
import { snapName } from '../../../formats/wal/snap-file.js';
import { WalWriter } from '../../../formats/wal/writer.js';
import { appliedKey, buckets, storageVersionKey } from '../../../mvcc/buckets.js';
import type { Snapshot } from '../../../wire/raftpb/types.js';
import { type BackupLog, filterLog } from './filter-log.js';

export interface BackupOptions {
  readonly dataDir: string;
  /** Empty if the WAL is inside the data directory. */
  readonly walDir: string;
  /** The destination, which must be empty or not exist yet. */
  readonly backupDir: string;
  readonly backupWalDir: string;
}

/** Creates the backup, even while the member is running. On failure, it removes its partial output. */
export async function backUp({ dataDir, walDir, backupDir, backupWalDir }: BackupOptions): Promise<void> {
  if (!hasV2Keys(dataDir)) throw new Error(`${dataDir} is not a data directory of etcd 3.5 or older`);
  for (const dir of [backupDir, backupWalDir]) if (!isEmptyDir(dir)) throw new Error(`${dir} is not empty`);
  const log = openStoppedLog(logFolderOf({ dataDir, walDir }), newestSnapshot(snapFolderOf(dataDir)));
  if (typeof log === 'string') throw new Error(log);
  const snapshot = snapshotOf(log, snapFolderOf(dataDir));
  const backupLog = filterLog(log.entries, log.hardState);
  const fill = async (tempDir: string) => {
    const folders = makeDataDirectory(new NodeDisk(), tempDir);
    rmSync(folders.values, { recursive: true });
    if (snapshot !== undefined) copySnapshot(snapshot, snapFolderOf(dataDir), folders.snap);
    writeDatabase(join(folders.snap, 'db'), backupLog.hardState.commit);
    await writeLog(backupWalDir || folders.wal, snapshot, backupLog);
  };
  await createDataDir(backupDir, fill, join(dataDir, 'member'));
}

/** Detects etcd 3.5 or older by the lack of a storage version. etcd 3.6 introduced that and dropped the v2 keys. */
const hasV2Keys = (dataDir: string): boolean =>
  isGoDataDir(dataDir) && readBoltRecord(databaseIn(dataDir), storageVersionKey) === undefined;

/** Returns the snapshot that the log starts from, or undefined if the log starts at the first entry. */
function snapshotOf({ snapshot }: OpenedWal, folder: string): Snapshot | undefined {
  if (snapshot.index === 0) return undefined;
  const found = new SnapDirectory(new ReadOnlyDisk(), folder, checksum, silentLogger).newest([snapshot]);
  if (found === undefined) throw new Error(`${folder} is missing the snapshot that the WAL starts from`);
  return found;
}

function copySnapshot({ metadata: { term, index } }: Snapshot, from: string, to: string): void {
  const name = snapName(term, index);
  copyFileSync(join(from, name), join(to, name));
}

function writeDatabase(path: string, applied: number): void {
  const [bucket, value] = [utf8(buckets.meta), uint64Bytes(applied)];
  const plan = new BoltPlan();
  plan.begin(bucket);
  plan.count(appliedKey.length, value.length);
  const writer = new BoltWriter(plan.end());
  writer.begin(bucket);
  writer.add(appliedKey, value);
  writer.end();
  const file = new AtomicFile(path, '.tmp');
  for (let piece = writer.take(); piece !== undefined; piece = writer.take()) file.write(piece);
  file.finish();
}

/** Writes the WAL with new member and cluster IDs, so that the copy is never mistaken for the original. */
function writeLog(directory: string, snapshot: Snapshot | undefined, { entries, hardState }: BackupLog): Promise<void> {
  const disk = new NodeDisk();
  const id = () => randomBytes(8).readBigUInt64BE();
  const metadata = metadataBytes({ memberId: id() as MemberId, clusterId: id() as ClusterId });
  const { tail } = createWal({ disk, directory, checksum }, metadata);
  return new Promise((resolve, reject) => {
    const writer = new WalWriter(tail, { disk, checksum, persisted() {}, failed: reject });
    writer.append({ entries, hardState, snapshot, mustSync: true });
    writer.close(resolve);
  });
}
