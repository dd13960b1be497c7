/**
 * Stores a database that is received with a snapshot.
 *
 * It is written next to the snapshots under a temporary name, which the next start would remove. It is renamed once it
 * is durable and has been fully validated. So a file with the final name is always complete and can be imported.
 */

import { join } from 'node:path';
import type { Bytes } from '../base/bytes.js';
import { check, isBug } from '../base/check.js';
import type { DiskCounters } from '../base/counters.js';
import { faultText } from '../base/fault.js';
import { printBytes } from '../base/go-text.js';
import type { SnapshotSample } from '../member/ports/world.js';
import { sampleOf } from '../member/repair/snapshot-history.js';
import { DatabaseChecker } from '../member/snapshot/database-checker.js';
import { DatabaseImport } from '../member/snapshot/database-import.js';
import { BoltFile } from '../wire/bolt/bolt-file.js';
import { snapDbName } from '../wire/wal/snap-file.js';
import { DatabaseFile } from './database-file.js';
import { type Io, type OpenFile, writeFully } from './io.js';
import { reportProgress } from './progress-channel.js';
import type { StoredSnapshot } from './space/member-space.js';
import { type DiskReserve, noSpaceError } from './space/room.js';
import type { DatabaseIntake } from './storage.js';
import { IncomingFiles } from './transfer/incoming-files.js';
import { databaseOfReceived, isReceivedFolder, newestRowIn } from './transfer/received-folder.js';
import { manifestIn } from './values/catalog-entries.js';
import { checkCatalog } from './values/stopped-catalog.js';

type Callback = (failed: string | undefined) => void;

/** Bytes to check per turn, which takes a few milliseconds. */
const sliceBytes = 1 << 20;

/** The free space is checked after this many bytes. */
const checkBytes = 1 << 20;

export interface ReceivedDatabaseParts {
  readonly io: Io;
  readonly counters: DiskCounters;
  readonly room?: DiskReserve;
  /** Called when the database has its final name. */
  readonly stored?: (snapshot: StoredSnapshot) => void;
  /** Called if the folder cannot be synced. Unlike a file that has failed, it cannot be discarded. */
  readonly diskFailed?: (cause: unknown) => void;
}

export class ReceivedDatabase implements DatabaseIntake {
  /** Whether to replace an existing snapshot with the same index. This is safe only while the member is halted. */
  displacesEarlier = false;
  readonly #directory: string;
  readonly #path: string;
  readonly #unfinished: string;
  readonly #index: number;
  readonly #counters: DiskCounters;
  readonly #io: Io;
  readonly #beganMs: number;
  /** Opened by the first step, and reset to undefined when closed. */
  #file: OpenFile | undefined;
  #busy = false;
  readonly #room: DiskReserve | undefined;
  readonly #stored: ReceivedDatabaseParts['stored'];
  readonly #diskFailed: ReceivedDatabaseParts['diskFailed'];
  #sizeBytes = 0;
  #checkedBytes = 0;

  readonly #transfer: string | undefined;

  /** `transfer` is the token of the file transfer that delivered the revisions, if there was one. */
  constructor(directory: string, index: number, parts: ReceivedDatabaseParts, transfer?: string) {
    const { io, counters, room, stored, diskFailed } = parts;
    this.#stored = stored;
    this.#diskFailed = diskFailed;
    this.#io = io;
    this.#beganMs = io.nowMs();
    this.#transfer = transfer;
    this.#room = room;
    this.#directory = directory;
    this.#index = index;
    this.#path = join(directory, snapDbName(index));
    // Two senders may send the same snapshot.
    this.#unfinished = join(directory, `tmp-${io.random(2 ** 32)}-${snapDbName(index)}`);
    this.#counters = counters;
  }

  write(piece: Bytes, written: Callback): void {
    this.#step(async () => {
      // The files of an interrupted transfer may be on their way out, to make room for this database.
      if (this.#sizeBytes === 0) await IncomingFiles.in(this.#io, this.#directory).settled();
      this.#file ??= await this.#io.open(this.#unfinished, 'replace');
      await this.#append(this.#file, piece);
      reportProgress();
      if (this.#sizeBytes - this.#checkedBytes >= this.#io.scaled(checkBytes)) this.#checkRoom();
    }, written);
  }

  async #append(file: OpenFile, piece: Bytes): Promise<void> {
    try {
      await writeFully(file, piece, this.#sizeBytes);
    } catch (cause) {
      if (this.#room === undefined) throw cause;
      this.#room.repeatOptional(cause, piece.length, () => file.writeNow(piece, this.#sizeBytes));
    }
    this.#sizeBytes += piece.length;
  }

  /**
   * Checks for twice the database's size. The import needs its own copy, and cannot be abandoned once the log starts at
   * the snapshot.
   */
  #checkRoom(): void {
    this.#checkedBytes = this.#sizeBytes;
    if (this.#room === undefined || this.#room.spareBytes() >= this.#sizeBytes) return;
    throw noSpaceError(`the snapshot needs more than ${printBytes(2 * this.#sizeBytes)} in ${this.#directory}`);
  }

  finish(kept: Callback): void {
    this.#step(async () => {
      this.#file ??= await this.#io.open(this.#unfinished, 'replace');
      this.#checkRoom();
      const syncedMs = this.#io.nowMs();
      await this.#file.sync();
      this.#counters.snapDbFsyncSeconds.observe((this.#io.nowMs() - syncedMs) / 1000);
      await this.#close();
      await checkDatabase(this.#io, this.#unfinished, this.#index);
      if (this.#transfer === undefined) await this.#name(this.#unfinished);
      else await IncomingFiles.in(this.#io, this.#directory).take(this.#transfer, (folder) => this.#joinFiles(folder));
      await this.#io.syncFolder(this.#directory).catch((cause: unknown) => {
        this.#diskFailed?.(cause);
        throw cause;
      });
      this.#stored?.({ databaseBytes: this.#sizeBytes, hasFiles: this.#transfer !== undefined });
      this.#counters.snapDbSaveSeconds.observe((this.#io.nowMs() - this.#beganMs) / 1000);
    }, kept);
  }

  async #joinFiles(folder: string): Promise<void> {
    await this.#io.rename(this.#unfinished, join(folder, 'db'));
    if (!this.#io.exists(manifestIn(folder))) throw new Error('the received files have no catalog');
    checkCatalog(folder, this.#io);
    await this.#io.syncFolder(folder);
    await this.#name(folder);
  }

  /**
   * Gives the snapshot its final name. Replacing a folder is not atomic, so an earlier snapshot is normally kept: it
   * has the same state, and may be in use.
   */
  async #name(path: string): Promise<void> {
    const io = this.#io;
    const isTaken = io.exists(this.#path) && [path, this.#path].some((each) => isReceivedFolder(io, each));
    if (isTaken && !this.displacesEarlier) return io.remove(path);
    if (!isTaken) return io.rename(path, this.#path);
    // Rename both in one turn, so that a repair always finds one of them. The repair quarantines the earlier one.
    io.renameNow(this.#path, `${this.#path}.${io.wallMs()}`);
    io.renameNow(path, this.#path);
  }

  abort(): void {
    this.#step(
      () => this.#discard(),
      () => {},
    );
  }

  #step(act: () => Promise<void>, done: Callback): void {
    check(!this.#busy, 'a step ends before the next one begins');
    this.#busy = true;
    const over = (failed: string | undefined) => {
      this.#busy = false;
      done(failed);
    };
    act().then(
      () => over(undefined),
      (cause: unknown) => this.#discard().then(() => over(faultText(cause))),
    );
  }

  async #discard(): Promise<void> {
    await this.#close().catch(() => {});
    // The next start removes any leftovers.
    await this.#io.remove(this.#unfinished).catch(() => {});
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}

/** Returns undefined if the file cannot be read. */
export function sampleReceived(io: Io, path: string, revision: number): SnapshotSample | undefined {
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

/** Reads the whole database and throws if it cannot be imported. */
async function checkDatabase(io: Io, path: string, index: number): Promise<void> {
  const source = new DatabaseFile(path, io);
  try {
    const checker = new DatabaseChecker(index);
    const reading = new DatabaseImport(new BoltFile(source), checker);
    while (!reading.step(io.scaled(sliceBytes)) && checker.fault === undefined) await io.nextTurn();
    if (checker.fault !== undefined) throw new Error(checker.fault);
  } finally {
    source.close();
  }
}
