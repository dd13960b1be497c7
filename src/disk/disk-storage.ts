/** Opens or creates a member's log and values in its data directory. */

import { join, resolve } from 'node:path';
import { check } from '../base/check.js';
import type { Logger } from '../base/logger.js';
import { memoryPlanOf } from '../base/memory-plan.js';
import type { DiskCounters } from '../base/metrics/counters.js';
import { Unservable } from '../base/storage/unservable.js';
import { type DataDirectory, makeDataDirectory } from '../formats/wal/data-directory.js';
import type { LogFiles } from '../formats/wal/entry-reader.js';
import { metadataBytes } from '../formats/wal/records.js';
import { SnapDirectory } from '../formats/wal/snap-directory.js';
import { snapDbName } from '../formats/wal/snap-file.js';
import type { RecoveredLog } from '../member/log/recovered-log.js';
import type { SnapshotSample, WalBatch } from '../member/ports/world.js';
import { repairConfState } from '../member/records/etcd-membership.js';
import type { SavedIndex } from '../mvcc/index/saved-index.js';
import type { Store } from '../mvcc/store.js';
import type { HardState, Snapshot } from '../wire/raftpb/types.js';
import { checksum } from './checksum.js';
import { DamagedFile } from './damage.js';
import { dataFormat, recordFormat } from './data-dir/data-format.js';
import { hasGoDatabase, requireEmptyPlaceholder, upgradePlaceholder } from './data-dir/go-data-dir.js';
import { logFolderOf, valuesFolderOf } from './data-dir/layout.js';
import { markNoQuota } from './data-dir/no-quota.js';
import type { Io } from './io.js';
import { requireMigrationSpace } from './migrations/old-catalog.js';
import { nodeIo } from './node-io.js';
import { convertFromEtcd, etcdOriginalDir } from './offline/conversion.js';
import type { V2Options } from './offline/go-state.js';
import { makeDurableFolders } from './os/make-folders.js';
import { NodeDisk } from './os/node-disk.js';
import { memberScrub, type ScrubSettings } from './scrub/member-scrub.js';
import type { Scrub } from './scrub/scrub.js';
import { ExportedFiles } from './snapshot/exported-files.js';
import { type FileReceiver, IncomingFiles } from './snapshot/incoming-files.js';
import { ReceivedDatabase, sampleReceivedSnapshot } from './snapshot/received-database.js';
import type { LogHold } from './space/log-trimmer.js';
import { MemberSpace } from './space/member-space.js';
import { ReservedDisk } from './space/reserved-disk.js';
import { SnapshotSpace } from './space/snapshot-space.js';
import type { DatabaseReceiver, Identity, Storage } from './storage.js';
import { type DamageHandler, StorageFailures } from './storage-failures.js';
import { catalogIn } from './values/catalog-entries.js';
import { defragment, defragmentAtStart } from './values/defragmentation.js';
import { MemberValues } from './values/member-values.js';
import { folderInUse } from './values/replace-values.js';
import { IndexSaver, savedIndexPath } from './values/saved-index.js';
import { checkCatalog } from './values/stopped-catalog.js';
import type { StoredValues } from './values/stored-values.js';
import { MemberLog } from './wal/member-log.js';
import { rejectStaleLog } from './wal/stale-log.js';
import { logExists } from './wal/wal.js';

export interface DiskStorageOptions extends V2Options {
  /** Default: the operating system. */
  readonly io?: Io;
  /** See `StorageFailures`. */
  readonly isLost?: () => boolean;
  readonly dir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
  readonly unsafeNoFsync: boolean;
  /** The size of the cache for values. */
  readonly cacheBytes?: number;
  /** See `StoredValuesOptions`. */
  readonly pageCacheBytes?: () => number;
  readonly requiresCertificates?: boolean;
  readonly quotaBytes?: number;
  readonly memoryLimitBytes?: number;
  readonly walsMax: number;
  readonly snapshotsMax: number;
  readonly defragThresholdMegabytes?: number;
  /** See `VolumeOptions`. The default is 0. */
  readonly reserveBytes?: number;
  readonly log: Logger;
  /** Receives the duration of each log write. */
  readonly counters: DiskCounters;
}

/**
 * Opens the storage. The directory must be locked with `acquireDataDir`.
 *
 * Rule: the values and the format are changed only after the catalog and the log have passed their checks.
 */
export async function diskStorage(options: DiskStorageOptions, identity: () => Promise<Identity>): Promise<Storage> {
  const { io = nodeIo, log, counters, unsafeNoFsync, walsMax } = options;
  const dir = join(options.dir, '.');
  const directory = resolve(logFolderOf({ dataDir: dir, walDir: options.walDir }));
  const isNew = !logExists(directory, io);
  if (options.walDir !== '') rejectStaleLog(dir, directory);
  const budget = memoryPlanOf(options);
  requireEmptyPlaceholder(dir, io);
  if (hasGoDatabase(dir, io)) await convertFromEtcd({ ...options, budget, dataDir: dir, walDir: directory });
  const applied = checkCatalog(folderInUse(valuesFolderOf(dir), io), io);
  if (isNew && applied > 0) throw missingLogError(directory);
  const newMetadata = isNew ? metadataBytes(await identity()) : undefined;
  const metadata = () => {
    check(newMetadata !== undefined, 'the log disappeared while it was being opened');
    return newMetadata;
  };
  const folders = makeDataDirectory(new NodeDisk({ io, unsafeNoFsync }), dir);
  if (isNew && options.walDir !== '') makeDurableFolders(directory, io);
  const walDir = options.walDir && directory;
  const space = new MemberSpace({ io, dataDir: dir, walDir, reserveBytes: options.reserveBytes ?? 0, log, counters });
  const snaps = new SnapDirectory(new ReservedDisk(space.data, { io }), folders.snap, checksum, log);
  const from = snaps.newest()?.metadata;
  const failures = new StorageFailures(dir, log, io);
  failures.isLost = options.isLost ?? failures.isLost;
  // Defer the report, because the log may be in the middle of an append.
  const missing = (cause: Error) =>
    io.soon(() => failures.handleFailure({ message: 'the disk failed; stopping', path: directory, cause }));
  const logOptions = { io, directory, metadata, from, applied, log, unsafeNoFsync, walsMax, counters, space, missing };
  const memberLog = new MemberLog({
    ...logOptions,
    isAbandoned: (failure) => failures.isAbandoned(failure),
    payloads: { applied, appliedBytesMax: budget.appliedLogBytes },
  });
  let values: MemberValues | undefined;
  try {
    requireValuesReachLog(io, folders, applied, memberLog.startIndex);
    requireMigrationSpace(io, folders.values, space.data.spareBytes());
    if (recordFormat(dir, io) && applied > 0) log.info('raised the data format', { 'data-format': dataFormat });
    upgradePlaceholder(dir, io);
    snaps.clean();
    const startedMs = io.nowMs();
    const onFatal = (cause: unknown) => {
      const message = 'the value store cannot be written; stopping';
      failures.handleFailure({ message, path: folders.values, cause, canClose: values?.canClose === true });
    };
    const onCollectFailed = (error: string) => log.warn('failed to reclaim space; trying again later', { error });
    const sizes = {
      cacheBytes: options.cacheBytes,
      pageCacheBytes: options.pageCacheBytes,
      quotaBytes: options.quotaBytes,
      unwrittenBytesMax: io.scaled(budget.unwrittenBytes),
      fileBytes: space.valueFileBytes,
    };
    values = new MemberValues(folders, {
      io,
      onFatal,
      onCollectFailed,
      counters,
      space,
      reserve: space.data,
      requiresCertificates: options.requiresCertificates,
      ...sizes,
    });
    const snapshot = { 'snapshot-index': memberLog.startIndex };
    if (applied < memberLog.startIndex)
      log.info('Recovering from snapshot backend', { 'consistent-index': applied, ...snapshot });
    if (await values.catchUp(memberLog.startIndex)) log.info('restored values from a received snapshot', snapshot);
    // Delete received databases that never reached Raft, or whose snapshot was superseded.
    await new Promise<void>((resolve) => snaps.releaseDatabases(Number.POSITIVE_INFINITY, () => resolve()));
    log.info('opened backend db', { path: values.path, took: millisecondsText(io.nowMs() - startedMs) });
    const { store, path } = values;
    const error = repairConfState(store);
    if (error !== undefined) log.warn('repaired the recorded membership', { error });
    if (io.exists(etcdOriginalDir(dir)))
      log.info('the original etcd files are still on disk; delete this folder to free their space', {
        path: etcdOriginalDir(dir),
      });
    await defragmentAtStart({ values: store, path, log }, options.defragThresholdMegabytes ?? 0);
    space.start({ values: store, writer: memberLog.writer, trimmer: memberLog.trimmer });
    return new DiskStorage(options, {
      snapFolder: folders.snap,
      logFolder: directory,
      snaps,
      memberLog,
      values,
      space,
      failures,
    });
  } catch (cause) {
    // Close the log to release its lock, because an embedding program may retry.
    await memberLog.close(undefined);
    await values?.close().catch(() => {});
    throw cause;
  }
}

/**
 * The error for values without a log. A new log would start a different cluster on the old data, or let the member vote
 * twice in a term.
 */
const missingLogError = (directory: string): Unservable =>
  new Unservable(
    `the data directory has data, but there is no log in ${directory}`,
    'start with the same --wal-dir as before; if the log is lost, a cluster member repairs itself at startup unless --auto-repair=false is set; see docs/how-to/recovery.md',
  );

/** The values must reach the snapshot at which the log starts, unless its database has yet to be installed. */
function requireValuesReachLog(io: Io, folders: DataDirectory, applied: number, start: number): void {
  if (applied >= start || io.exists(join(folders.snap, snapDbName(start)))) return;
  throw new DamagedFile(
    catalogIn(folders.values, io),
    `database file (index ${applied}) does not match with snapshot (index ${start}): ` +
      "failed to find database snapshot file (snap: snapshot file doesn't exist)",
  );
}

interface DiskStorageDeps {
  readonly snapFolder: string;
  readonly logFolder: string;
  readonly snaps: SnapDirectory;
  readonly memberLog: MemberLog;
  readonly values: MemberValues;
  readonly space: MemberSpace;
  readonly failures: StorageFailures;
}

class DiskStorage implements Storage {
  readonly identity: Identity;
  readonly values: StoredValues;
  readonly append: (batch: WalBatch) => void;
  readonly snapshotSpace: SnapshotSpace;
  readonly #options: DiskStorageOptions;
  readonly #deps: DiskStorageDeps;
  readonly #indexSaver: IndexSaver;
  #scrub: Scrub | undefined;
  #isClosed = false;

  constructor(options: DiskStorageOptions, deps: DiskStorageDeps) {
    this.#options = options;
    this.#deps = deps;
    this.identity = deps.memberLog.identity;
    this.values = deps.values.store;
    this.append = deps.memberLog.append;
    const freeBytes = () => deps.space.data.headroomBytes;
    this.#indexSaver = new IndexSaver({ folder: deps.values.path, values: this.values, log: options.log, freeBytes });
    const { snapFolder: folder, space } = deps;
    this.snapshotSpace = new SnapshotSpace({
      io: this.values.io,
      folder,
      space,
      log: options.log,
      diskFailed: this.#onSnapFolderError,
    });
  }

  /** Reports a disk error in the snap folder. Ignored after `close`, when the embedder may have deleted the folder. */
  readonly #onSnapFolderError = (cause: unknown): void => {
    const { failures, snapFolder: path } = this.#deps;
    if (!this.#isClosed) failures.handleFailure({ message: 'the disk failed; stopping', path, cause });
  };

  get openFiles(): number {
    return this.values.openFiles;
  }

  takeRecovered(): RecoveredLog {
    return this.#deps.memberLog.takeRecovered();
  }

  loadIndex(): SavedIndex | undefined {
    return this.#indexSaver.load();
  }

  saveIndex(store: Store): Promise<void> {
    return this.#indexSaver.stop(store);
  }

  keepSavingIndex(usableStore: () => Store | undefined): void {
    this.#indexSaver.start(usableStore);
  }

  onPersisted(listener: (batches: number) => void): void {
    this.#deps.memberLog.onPersisted(listener);
  }

  saveSnapshot(snapshot: Snapshot, done: () => void, failed?: () => void): void {
    const { snaps, failures, snapFolder: path } = this.#deps;
    const { counters, log, snapshotsMax } = this.#options;
    const { io } = this.values;
    const { index } = snapshot.metadata;
    const startedMs = io.nowMs();
    snaps.save(snapshot, (failure) => {
      // A closed log cannot record the snapshot.
      if (this.#isClosed) return;
      const seconds = (io.nowMs() - startedMs) / 1000;
      counters.snapFsyncSeconds.observe(seconds);
      counters.snapSaveSeconds.observe(seconds);
      if (failure !== undefined) {
        if (failed === undefined)
          return failures.handleFailure({ message: 'a snapshot cannot be written; stopping', path, cause: failure });
        if (failures.tryRepair(path, failure)) return;
        log.warn('failed to save snapshot; the log is kept until the next one', { error: failure.message });
        return failed();
      }
      log.info('saved snapshot to disk', { 'snapshot-index': index });
      snaps.purge(snapshotsMax, () => snaps.releaseDatabases(index, () => {}));
      done();
    });
  }

  markNoQuota(isWanted: boolean): boolean {
    return this.#deps.space.data.retryCreate(() => markNoQuota(this.#options.dir, isWanted, this.values.io));
  }

  liftQuota(): void {
    this.values.quotaBytes = Number.POSITIVE_INFINITY;
  }

  exportFiles(failed: (cause: unknown) => void): ExportedFiles | undefined {
    return ExportedFiles.of(this.values, savedIndexPath(this.#deps.values.path), failed);
  }

  receiveFiles(): FileReceiver {
    return IncomingFiles.in(this.values.io, this.#deps.snapFolder);
  }

  receiveDatabase(index: number, transfer?: string): DatabaseReceiver {
    const { snapFolder, failures, space } = this.#deps;
    const { io } = this.values;
    if (!io.exists(snapFolder)) failures.tryRepair(snapFolder, new DamagedFile(snapFolder, 'the folder is missing'));
    const stored = space.onSnapshotStored.bind(space);
    const deps = {
      io,
      counters: this.#options.counters,
      reserve: space.data,
      onStored: stored,
      diskFailed: this.#onSnapFolderError,
    };
    return new ReceivedDatabase(snapFolder, index, deps, transfer);
  }

  sampleReceivedSnapshot(index: number, revision: number): SnapshotSample | undefined {
    return sampleReceivedSnapshot(this.values.io, join(this.#deps.snapFolder, snapDbName(index)), revision);
  }

  hasReceivedSnapshot(index: number): boolean {
    return this.values.io.exists(join(this.#deps.snapFolder, snapDbName(index)));
  }

  restore(index: number, done: () => void): void {
    const { values, failures, snapFolder: path } = this.#deps;
    // A failed restore may leave the old value store half closed, so it cannot be closed again.
    const failed = (cause: unknown) =>
      failures.handleFailure({ message: 'failed to open snapshot backend', path, cause, canClose: false });
    values.restore(index, this.#indexSaver.invalidate()).then(done, failed);
  }

  logFiles(delivered: () => void): LogFiles {
    return this.#deps.memberLog.files(delivered);
  }

  release(index: number): void {
    this.#deps.memberLog.release(index);
  }

  defragment(done: (failed: string | undefined) => void): void {
    const { path } = this.#deps.values;
    defragment({ values: this.values, path, log: this.#options.log }, done);
  }

  holdLog(hold: LogHold): void {
    this.#deps.memberLog.trimmer.hold = hold;
  }

  onDamage(handler: DamageHandler): void {
    this.#deps.failures.handler = handler;
  }

  scrub(settings: ScrubSettings): void {
    const { memberLog, snapFolder, logFolder } = this.#deps;
    const folders = { snapFolder, logFolder };
    const { writer, trimmer } = memberLog;
    this.#scrub = memberScrub({ ...this.#options, ...folders, values: this.values, writer, trimmer }, settings);
    this.#scrub.start();
  }

  async close(hardState: HardState | undefined): Promise<void> {
    this.#isClosed = true;
    this.#deps.space.close();
    await this.#scrub?.stop();
    await this.#indexSaver.stop();
    await this.#deps.memberLog.close(hardState);
    await this.#deps.values.close();
  }
}

/** Formats a sub-second duration as Go does. */
function millisecondsText(ms: number): string {
  return ms >= 1000 ? `${ms / 1000}s` : `${Math.round(ms * 1000) / 1000}ms`;
}
