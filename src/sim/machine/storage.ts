/**
 * The files on a simulated process's disk: the log, the snapshot files, the values and the databases received from
 * leaders. Opening them replays the log as in production. `disk/storage.ts` is the counterpart for real disks.
 *
 * Several planted faults are implemented here, because they concern what is written and read back.
 */
import { check } from '../../base/check.js';
import { crc32c } from '../../base/crc32c.js';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import type { HardState, Snapshot } from '../../wire/raftpb/types.js';
import type { WalBatch } from '../../wire/wal/batch.js';
import { makeDataDirectory } from '../../wire/wal/data-directory.js';
import type { DiskFailure } from '../../wire/wal/disk.js';
import type { LogFiles } from '../../wire/wal/entry-reader.js';
import { createWal, type OpenWal, openWalAt, walExists } from '../../wire/wal/open.js';
import { metadataBytes } from '../../wire/wal/records.js';
import type { StartPosition } from '../../wire/wal/replay.js';
import { SnapDirectory } from '../../wire/wal/snap-directory.js';
import { WalWriter } from '../../wire/wal/writer.js';
import { Violation } from '../checkers/checker.js';
import type { Fault } from '../faults/faults.js';
import type { SimDisk } from './disk.js';
import { ReceivedDatabases } from './received.js';
import { SimDamage, SimValues } from './values.js';
import { dataDir, type SimWorld } from './world.js';

interface Identity {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

export interface StorageEvents {
  /** Called when the log has been read. */
  recovered(log: RecoveredLog): void;
  /** Called when `batches` more are durable, in the order in which they were appended. */
  persisted(batches: number): void;
  /** Called when the values have changed. `digest` identifies their new state. */
  changed?: ((digest: number) => void) | undefined;
}

export class SimStorage {
  readonly recovered: RecoveredLog;
  readonly values: SimValues;
  readonly databases: ReceivedDatabases;
  readonly snaps: SnapDirectory;
  readonly logFiles: LogFiles;
  readonly #world: SimWorld;
  readonly #writer: WalWriter;
  readonly #events: StorageEvents;

  constructor(world: SimWorld, events: StorageEvents, directory?: RepairDirectory) {
    const { disk, options, site, counts } = world;
    this.#world = world;
    this.#events = events;
    const folders = makeDataDirectory(disk, dataDir);
    if (directory !== undefined) checkValues(world, folders.values);
    this.snaps = new SnapDirectory(disk, folders.snap, crc32c, silentLogger);
    this.snaps.clean();
    const identity = { memberId: site.own.id, clusterId: site.clusterId };
    const wal = open(world, folders.wal, identity, this.snaps.newest()?.metadata);
    this.#writer = new WalWriter(wal.tail, {
      disk,
      checksum: crc32c,
      segmentBytes: options.segmentBytes,
      failed: rethrow,
      persisted: (batches) => options.fault === 'reportedBeforeDurable' || events.persisted(batches),
    });
    this.logFiles = simLogFiles(disk, folders.wal, this.#writer);
    const logged = recoveredFrom(wal, options.fault);
    this.recovered = directory?.opened(identity, logged) ?? logged;
    events.recovered(this.recovered);
    counts.starts++;
    counts.entriesReplayed += this.recovered.entries.length;
    if (wal.repaired !== undefined) counts.repairs++;
    this.values = new SimValues(disk, world.values, events.changed);
    this.databases = new ReceivedDatabases(disk, folders.snap);
    this.#catchUpWith(this.recovered.snapshot.index);
    this.snaps.releaseDatabases(Number.POSITIVE_INFINITY, () => {});
  }

  append(batch: WalBatch): void {
    const { options, disk } = this.#world;
    this.#writer.append(batch);
    if (options.fault === 'reportedBeforeDurable') disk.soon(() => this.#events.persisted(1));
  }

  saveSnapshot(snapshot: Snapshot, done: () => void): void {
    const { counts, options } = this.#world;
    this.snaps.save(snapshot, (failure) => {
      if (failure !== undefined) throw failure;
      counts.snapshots++;
      this.snaps.purge(options.snapshotsMax, () => this.snaps.releaseDatabases(snapshot.metadata.index, () => {}));
      done();
    });
  }

  release(index: number): void {
    this.#writer.release(this.#world.options.fault === 'releasedTooFar' ? Number.MAX_SAFE_INTEGER : index);
  }

  restore(index: number, done: () => void): void {
    this.databases.restore(index, this.values, done);
  }

  /** Removes released segments of the log. */
  purge(): void {
    const { walsMax } = this.#world.options;
    this.#world.counts.cuts = Math.max(this.#world.counts.cuts, this.#writer.segments.at(-1)?.sequence ?? 0);
    this.#writer.purge(walsMax, (_name, failure) => {
      if (failure !== undefined) throw failure;
      this.#world.counts.purges++;
    });
  }

  /** Writes the last hard state, if there is one, and closes the log. */
  close(hardState: HardState | undefined): void {
    const { disk } = this.#world;
    if (hardState !== undefined) this.#writer.append({ entries: [], hardState, snapshot: undefined, mustSync: false });
    let closed = false;
    this.#writer.close(() => {
      closed = true;
    });
    while (disk.turn());
    check(closed, 'a log that is closed ends');
  }

  /**
   * Restores the received database if the process ended after the log had adopted a snapshot, but before the values
   * had.
   */
  #catchUpWith(index: number): void {
    if (readRecordedNumber(this.values, appliedKey) >= index) return;
    if (this.#world.isDamaged && !this.databases.has(index))
      throw new SimDamage({ cause: 'values', path: 'values', error: 'they are behind the log' });
    check(this.databases.has(index), 'the database of the recovered snapshot exists');
    this.databases.restoreNow(index, this.values);
  }
}

/** The values are not on the simulated disk, so an empty file stands for them. It moves when they are set aside. */
function checkValues({ disk, values }: SimWorld, folder: string): void {
  if (disk.list(folder)?.length === 0) {
    values.clear();
    disk.open(`${folder}/store`).close();
  }
  disk.syncDirectoryNow(folder);
  if (values.isDamaged) throw new SimDamage({ cause: 'values', path: folder, error: 'the catalog is damaged' });
}

function open(
  { disk, options, isDamaged }: SimWorld,
  directory: string,
  identity: Identity,
  newest: StartPosition | undefined,
): OpenWal {
  const { segmentBytes, fault } = options;
  const place = { directory, checksum: crc32c, segmentBytes };
  if (!walExists(disk, directory)) return createWal({ ...place, disk }, metadataBytes(identity));
  const opening = openWalAt({ ...place, disk, untilDamage: fault === 'damagedLogCut' }, newest);
  if (!opening.ok && isDamaged) throw new SimDamage({ cause: 'log', path: directory, error: opening.refusal.text });
  if (!opening.ok) throw new Violation(`the log cannot be opened: ${opening.refusal.text}`);
  const { wal } = opening;
  if (fault !== 'tornEndKept' || wal.repaired === undefined) return wal;
  return { ...wal, tail: { ...wal.tail, offset: Math.ceil(wal.repaired.writtenTo / 8) * 8 } };
}

function recoveredFrom(wal: OpenWal, fault: Fault): RecoveredLog {
  const forgotten = wal.hardState.term === 0 || fault === 'hardStateForgotten';
  const vote = fault === 'voteForgotten' ? noMember : wal.hardState.vote;
  return {
    snapshot: wal.snapshot,
    hardState: forgotten ? undefined : { ...wal.hardState, vote },
    entries: fault === 'lastEntryForgotten' ? wal.entries.slice(0, -1) : wal.entries,
  };
}

function rethrow(failure: DiskFailure): never {
  throw failure;
}

export function simLogFiles(disk: SimDisk, folder: string, writer: WalWriter): LogFiles {
  return {
    checksum: crc32c,
    segments: () => writer.segments,
    read({ name }, offset, length, done) {
      const path = `${folder}/${name}`;
      const result = () => disk.peek(path)?.subarray(offset, offset + length) ?? 'no such file';
      disk.later(
        'read',
        path,
        (failure) => done(failure?.message ?? result()),
        () => {},
      );
    },
  };
}
