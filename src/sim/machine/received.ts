/**
 * Databases received with snapshots, on a simulated disk. As in `disk/received-database.ts` and
 * `disk/restore-values.ts`, a file gets its name only when it is completely durable, and its content replaces either
 * all values or none.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { appliedKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { BoltFile } from '../../wire/bolt/bolt-file.js';
import type { DiskFailure } from '../../wire/wal/disk.js';
import { snapDbName } from '../../wire/wal/snap-file.js';
import type { SimDisk } from './disk.js';
import type { SimValues } from './values.js';

export class ReceivedDatabases {
  readonly #disk: SimDisk;
  readonly #folder: string;
  /** Faults are planted here. */
  tamper: (values: MemoryValues) => void = () => {};
  #unfinished = 0;

  constructor(disk: SimDisk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  has(index: number): boolean {
    return this.#disk.list(this.#folder)?.includes(snapDbName(index)) === true;
  }

  /** Stores a database. Calls `done` when it is durable. */
  keep(index: number, database: Bytes, done: () => void): void {
    const disk = this.#disk;
    const path = `${this.#folder}/tmp${++this.#unfinished}`;
    disk.removeNow(path);
    const file = disk.open(path);
    const synced = orThrow(done);
    const renamed = orThrow(() => disk.syncDirectory(this.#folder, synced));
    const written = orThrow(() => disk.rename(path, this.#pathOf(index), renamed));
    file.write(database, database.length, 0, written);
  }

  /** Replaces all values with the database. Calls `done` when that is durable. */
  restore(index: number, values: SimValues, done: () => void): void {
    values.replaceAll(this.#read(index), () => {
      // The values now contain the database durably, so the file can go.
      this.#disk.remove(this.#pathOf(index), orThrow(done));
    });
  }

  /** Like `restore`, but synchronous. Used at startup, before any request is served. */
  restoreNow(index: number, values: SimValues): void {
    values.replaceAllNow(this.#read(index));
    this.#disk.removeNow(this.#pathOf(index));
  }

  open(index: number): BoltFile {
    const { bytes, length } = this.#disk.read(this.#pathOf(index));
    return new BoltFile({ sizeBytes: length, read: (offset, count) => bytes.subarray(offset, offset + count) });
  }

  #read(index: number): MemoryValues {
    const values = new MemoryValues();
    const taking = new DatabaseImport(this.open(index), values);
    while (!taking.step(1 << 16));
    const recorded = readRecordedNumber(values, appliedKey);
    check(recorded <= index, "a snapshot's database is not ahead of the snapshot's index");
    const at = new Uint8Array(8);
    new DataView(at.buffer).setBigUint64(0, BigInt(index));
    values.setRecord(buckets.meta, appliedKey, at);
    this.tamper(values);
    return values;
  }

  #pathOf(index: number): string {
    return `${this.#folder}/${snapDbName(index)}`;
  }
}

function orThrow(next: () => void): (failure: DiskFailure | undefined) => void {
  return (failure) => {
    if (failure !== undefined) throw failure;
    next();
  };
}
