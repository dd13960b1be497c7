/**
 * Stores a database that is received with a snapshot.
 *
 * It is written next to the snapshots under a temporary name, which the next start would remove. It is renamed once it
 * is durable and has been fully validated. So a file with the final name is always complete and can be imported.
 */

import { join } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { check, isBug } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { printBytes } from '../../base/text/go-text.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { snapDbName } from '../../formats/wal/snap-file.js';
import type { SnapshotSample } from '../../member/ports/world.js';
import { DatabaseChecker } from '../../member/snapshot/database-checker.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { sampleOf } from '../../repair/history/snapshot-history.js';
import { type Io, type OpenFile, writeFully } from '../io.js';
import { reportProgress } from '../progress-channel.js';
import { type DiskReserve, noSpaceError } from '../space/disk-reserve.js';
import type { StoredSnapshot } from '../space/member-space.js';
import type { DatabaseReceiver } from '../storage.js';
import { manifestIn } from '../values/catalog-entries.js';
import { checkCatalog } from '../values/stopped-catalog.js';
import { DatabaseFile } from './database-file.js';
import { IncomingFiles } from './incoming-files.js';
import { databaseOfReceived, isReceivedFolder, newestRowIn } from './received-folder.js';

type Callback = (error: string | undefined) => void;

/** Bytes to check per turn, which takes a few milliseconds. */
const sliceBytes = 1 << 20;

const spaceCheckIntervalBytes = 1 << 20;

export interface ReceivedDatabaseDeps {
  readonly io: Io;
  readonly counters: DiskCounters;
  readonly reserve?: DiskReserve;
  /** Called when the database has its final name. */
  readonly onStored?: (snapshot: StoredSnapshot) => void;
  /** Called if the folder sync fails. That is fatal, because unlike a file, the folder cannot be discarded. */
  readonly diskFailed?: (cause: unknown) => void;
}

export class ReceivedDatabase implements DatabaseReceiver {
  /** Whether to replace an existing snapshot with the same index. This is safe only while the member is halted. */
  replacesExisting = false;
  readonly #directory: string;
  readonly #path: string;
  readonly #tempPath: string;
  readonly #index: number;
  readonly #counters: DiskCounters;
  readonly #io: Io;
  readonly #startedMs: number;
  /** Opened by the first step, and reset to undefined when closed. */
  #file: OpenFile | undefined;
  #busy = false;
  readonly #reserve: DiskReserve | undefined;
  readonly #onStored: ReceivedDatabaseDeps['onStored'];
  readonly #diskFailed: ReceivedDatabaseDeps['diskFailed'];
  #sizeBytes = 0;
  #checkedBytes = 0;

  readonly #transfer: string | undefined;

  /** `transfer` is the token of the file transfer that delivered the revisions, if there was one. */
  constructor(directory: string, index: number, deps: ReceivedDatabaseDeps, transfer?: string) {
    const { io, counters, reserve, onStored, diskFailed } = deps;
    this.#onStored = onStored;
    this.#diskFailed = diskFailed;
    this.#io = io;
    this.#startedMs = io.nowMs();
    this.#transfer = transfer;
    this.#reserve = reserve;
    this.#directory = directory;
    this.#index = index;
    this.#path = join(directory, snapDbName(index));
    // Use a random name, because two peers may send the same snapshot concurrently.
    this.#tempPath = join(directory, `tmp-${io.random(2 ** 32)}-${snapDbName(index)}`);
    this.#counters = counters;
  }

  write(piece: Bytes, done: Callback): void {
    this.#runStep(async () => {
      // Wait for any removal of an interrupted transfer's files, which frees space for this database.
      if (this.#sizeBytes === 0) await IncomingFiles.in(this.#io, this.#directory).settled();
      this.#file ??= await this.#io.open(this.#tempPath, 'replace');
      await this.#append(this.#file, piece);
      reportProgress();
      if (this.#sizeBytes - this.#checkedBytes >= this.#io.scaled(spaceCheckIntervalBytes)) this.#requireSpace();
    }, done);
  }

  async #append(file: OpenFile, piece: Bytes): Promise<void> {
    try {
      await writeFully(file, piece, this.#sizeBytes);
    } catch (cause) {
      if (this.#reserve === undefined) throw cause;
      this.#reserve.retryOptionalWrite(cause, piece.length, () => file.writeNow(piece, this.#sizeBytes));
    }
    this.#sizeBytes += piece.length;
  }

  /**
   * Throws unless a second copy of the database would fit. The import needs that space, and cannot be aborted once the
   * log starts at the snapshot.
   */
  #requireSpace(): void {
    this.#checkedBytes = this.#sizeBytes;
    if (this.#reserve === undefined || this.#reserve.spareBytes() >= this.#sizeBytes) return;
    throw noSpaceError(`the snapshot needs more than ${printBytes(2 * this.#sizeBytes)} in ${this.#directory}`);
  }

  finish(done: Callback): void {
    this.#runStep(async () => {
      this.#file ??= await this.#io.open(this.#tempPath, 'replace');
      this.#requireSpace();
      const syncStartedMs = this.#io.nowMs();
      await this.#file.sync();
      this.#counters.snapDbFsyncSeconds.observe((this.#io.nowMs() - syncStartedMs) / 1000);
      await this.#close();
      await checkDatabase(this.#io, this.#tempPath, this.#index);
      if (this.#transfer === undefined) await this.#renameToFinal(this.#tempPath);
      else
        await IncomingFiles.in(this.#io, this.#directory).complete(this.#transfer, (folder) =>
          this.#mergeFiles(folder),
        );
      await this.#io.syncFolder(this.#directory).catch((cause: unknown) => {
        this.#diskFailed?.(cause);
        throw cause;
      });
      this.#onStored?.({ databaseBytes: this.#sizeBytes, hasFiles: this.#transfer !== undefined });
      this.#counters.snapDbSaveSeconds.observe((this.#io.nowMs() - this.#startedMs) / 1000);
    }, done);
  }

  async #mergeFiles(folder: string): Promise<void> {
    await this.#io.rename(this.#tempPath, join(folder, 'db'));
    if (!this.#io.exists(manifestIn(folder))) throw new Error('the received files have no catalog');
    checkCatalog(folder, this.#io);
    await this.#io.syncFolder(folder);
    await this.#renameToFinal(folder);
  }

  /**
   * Gives the snapshot its final name. Replacing a folder is not atomic, so an earlier snapshot is normally kept: it
   * has the same state, and may be in use.
   */
  async #renameToFinal(path: string): Promise<void> {
    const io = this.#io;
    const isTaken = io.exists(this.#path) && [path, this.#path].some((each) => isReceivedFolder(io, each));
    if (isTaken && !this.replacesExisting) return io.remove(path);
    if (!isTaken) return io.rename(path, this.#path);
    // Rename both in one turn, so that a repair always finds a snapshot here. It quarantines the old one.
    io.renameNow(this.#path, `${this.#path}.${io.wallMs()}`);
    io.renameNow(path, this.#path);
  }

  abort(): void {
    this.#runStep(
      () => this.#discard(),
      () => {},
    );
  }

  #runStep(act: () => Promise<void>, done: Callback): void {
    check(!this.#busy, 'a step ends before the next one begins');
    this.#busy = true;
    const finish = (error: string | undefined) => {
      this.#busy = false;
      done(error);
    };
    act().then(
      () => finish(undefined),
      (cause: unknown) => this.#discard().then(() => finish(errorText(cause))),
    );
  }

  async #discard(): Promise<void> {
    await this.#close().catch(() => {});
    // The next start removes any leftovers.
    await this.#io.remove(this.#tempPath).catch(() => {});
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}

/** Reads a `SnapshotSample` from a received snapshot. Returns undefined if the snapshot is unreadable. */
export function sampleReceivedSnapshot(io: Io, path: string, revision: number): SnapshotSample | undefined {
  let source: DatabaseFile | undefined;
  try {
    source = new DatabaseFile(databaseOfReceived(io, path), io);
    const sample = sampleOf(new BoltFile(source), revision);
    return isReceivedFolder(io, path) ? { ...sample, newest: newestRowIn(io, path, revision) } : sample;
  } catch (cause) {
    if (isBug(cause)) throw cause;
    return undefined;
  } finally {
    source?.close();
  }
}

/** Reads the entire database and throws if it cannot be imported. */
async function checkDatabase(io: Io, path: string, index: number): Promise<void> {
  const source = new DatabaseFile(path, io);
  try {
    const checker = new DatabaseChecker(index);
    const importer = new DatabaseImport(new BoltFile(source), checker);
    while (!importer.step(io.scaled(sliceBytes)) && checker.error === undefined) await io.nextTurn();
    if (checker.error !== undefined) throw new Error(checker.error);
  } finally {
    source.close();
  }
}
