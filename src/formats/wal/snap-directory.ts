/**
 * The directory of `.snap` files. A snapshot is written before the log records its position, so every recorded snapshot
 * has a file. A file gets its final name only when it is complete and durable. An unreadable file is renamed to
 * `.broken`, and the next older one is tried.
 */
import type { Logger } from '../../base/logger.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import { type Disk, DiskFailure, type DiskFile, type Done } from './disk.js';
import { type Checksum, hex16 } from './format.js';
import { decodeSnapFile, encodeSnapFile, parseSnapDbName, snapName } from './snap-file.js';

/** A snapshot's position in the log. */
type LogPosition = { readonly term: number; readonly index: number };

export class SnapDirectory {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #checksum: Checksum;
  readonly #log: Pick<Logger, 'warn' | 'info'>;

  constructor(disk: Disk, path: string, checksum: Checksum, log: Pick<Logger, 'warn' | 'info'>) {
    this.#disk = disk;
    this.#path = path;
    this.#checksum = checksum;
    this.#log = log;
  }

  /** Removes unfinished files: received databases, defragmentations and snapshots. */
  clean(): void {
    for (const name of this.#names())
      if (name.startsWith('tmp') || name.startsWith('db.tmp')) {
        this.#log.info('found orphaned file; deleting', { path: this.#pathOf(name) });
        this.#disk.removeNow(this.#pathOf(name));
      }
  }

  save(snapshot: Snapshot, done: Done): void {
    const { term, index } = snapshot.metadata;
    const name = snapName(term, index);
    const tempPath = this.#pathOf(`tmp-${name}`);
    const bytes = encodeSnapFile(snapshot, this.#checksum);
    const disk = this.#disk;
    // If the removal fails, the next startup deletes the temporary file.
    const fail = (failure: DiskFailure) => disk.remove(tempPath, () => done(failure));
    let file: DiskFile;
    try {
      disk.removeNow(tempPath);
      file = disk.open(tempPath);
    } catch (error) {
      if (!(error instanceof DiskFailure)) throw error;
      fail(error);
      return;
    }
    const renamed: Done = (failure) => (failure ? fail(failure) : disk.syncDirectory(this.#path, done));
    file.write(bytes, bytes.length, 0, (failure) => {
      file.close();
      if (failure === undefined) disk.rename(tempPath, this.#pathOf(name), renamed);
      else fail(failure);
    });
  }

  /**
   * Returns the newest readable snapshot, or undefined when there is none (etcd's "snap: no available snapshot"). If
   * `recorded` is passed, only snapshots at those WAL positions are considered.
   */
  newest(recorded?: readonly LogPosition[]): Snapshot | undefined {
    const names = this.#names().filter((name) => name.endsWith('.snap'));
    for (const name of names.reverse()) {
      const snapshot = this.#read(name);
      if (snapshot === undefined) continue;
      const { term, index } = snapshot.metadata;
      if (recorded === undefined || recorded.some((position) => position.term === term && position.index === index))
        return snapshot;
    }
    return undefined;
  }

  at(index: number): Snapshot | undefined {
    const name = this.#names().findLast((each) => each.endsWith(`-${hex16(index)}.snap`));
    return name === undefined ? undefined : this.#read(name);
  }

  /** Removes databases received with snapshots below `index`. They have been applied or superseded. */
  releaseDatabases(index: number, done: (failure: DiskFailure | undefined) => void): void {
    const old = this.#names().filter((name) => (parseSnapDbName(name) ?? index) < index);
    this.#removeAll(old, done);
  }

  /**
   * Removes the oldest snapshots while there are more than `keep`; 0 keeps all. Databases are not removed here: one
   * that raft has not seen yet may have a later index than the snapshot at which the log now starts.
   */
  purge(keep: number, done: (failure: DiskFailure | undefined) => void): void {
    const names = keep === 0 ? [] : this.#names().filter((name) => name.endsWith('.snap'));
    this.#removeAll(names.slice(0, -keep), done);
  }

  #read(name: string): Snapshot | undefined {
    const path = this.#pathOf(name);
    const { bytes, length } = this.#disk.read(path);
    const read = decodeSnapFile(bytes, length, this.#checksum);
    if (read.ok) return read.snapshot;
    const broken = `${path}.broken`;
    this.#log.warn('failed to read a snap file', { path, error: read.text });
    this.#disk.renameNow(path, broken);
    this.#log.warn('renamed to a broken snap file', { path, 'broken-path': broken });
    return undefined;
  }

  #removeAll(names: readonly string[], done: (failure: DiskFailure | undefined) => void): void {
    const [first, ...rest] = names;
    if (first === undefined) done(undefined);
    else
      this.#disk.remove(this.#pathOf(first), (failure) => {
        if (failure === undefined) this.#removeAll(rest, done);
        else done(failure);
      });
  }

  /** Lists the directory, sorted by name. */
  #names(): string[] {
    return [...(this.#disk.list(this.#path) ?? [])].sort();
  }

  #pathOf(name: string): string {
    return `${this.#path}/${name}`;
  }
}
