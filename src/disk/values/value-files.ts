/**
 * The store's value files, in order. Revisions are appended to the last one. When it is full, a new one follows.
 *
 * Rule: the catalog determines which files exist and how long each is. Startup deletes or truncates anything else that
 * a crash left behind.
 */
import { join } from 'node:path';
import type { Io } from '../io.js';
import { type DiskReserve, isDiskFull } from '../space/disk-reserve.js';
import type { Catalog } from './catalog.js';
import { ValueFile, valueFileName } from './value-file.js';

export class ValueFiles {
  readonly #folder: string;
  readonly #reserve: DiskReserve | undefined;
  readonly #all: ValueFile[] = [];
  #nextNumber = 1;
  /** Size of all files but the last, including those replaced since the last `recomputeSize`. */
  #fullBytes = 0;

  constructor(
    private readonly io: Io,
    folder: string,
    catalog: Catalog,
    reserve?: DiskReserve,
  ) {
    this.#reserve = reserve;
    this.#folder = folder;
    try {
      catalog.loadValueFiles((stored) => {
        const valueFile = Object.assign(new ValueFile(io, folder, stored.number), stored);
        this.#all.push(valueFile);
        this.#nextNumber = Math.max(this.#nextNumber, stored.number + 1);
        valueFile.recover();
        return valueFile;
      });
    } catch (cause) {
      this.close();
      throw cause;
    }
    this.#all.sort((a, b) => a.firstMain - b.firstMain || a.firstSub - b.firstSub);
    this.#deleteUnknown();
    this.recomputeSize();
  }

  #deleteUnknown(): void {
    const known = new Set(this.#all.map(({ number }) => valueFileName(number)));
    for (const name of this.io.listNow(this.#folder)) {
      if (name.endsWith('.values') && !known.has(name)) this.io.removeNow(join(this.#folder, name));
    }
  }

  get all(): readonly ValueFile[] {
    return this.#all;
  }

  /** The file to which revisions are appended. */
  get last(): ValueFile {
    return this.#all.at(-1) as ValueFile;
  }

  /** Total size without compression. It is kept as a running total, because every put checks it against the quota. */
  get bytes(): number {
    return this.#fullBytes + this.last.plainBytes;
  }

  /** Starts a new file for further appends. */
  rotate(): void {
    this.#all.push(this.create());
    this.recomputeSize();
  }

  /** Like `rotate`, but keeps appending to the last file if the disk is out of inodes. */
  tryRotate(): void {
    try {
      this.rotate();
    } catch (cause) {
      if (!isDiskFull(cause) || this.#all.length === 0) throw cause;
    }
  }

  /** Creates a file without adding it to the list. */
  create(): ValueFile {
    const number = this.#nextNumber++;
    const create = () => new ValueFile(this.io, this.#folder, number);
    return this.#reserve === undefined ? create() : this.#reserve.retryCreate(create);
  }

  /** Replaces adjacent files with `into`, which holds their live rows. Without `into`, just removes them. */
  replace(neighbours: readonly ValueFile[], into: ValueFile | undefined): void {
    const first = this.#all.indexOf(neighbours[0] as ValueFile);
    this.#all.splice(first, neighbours.length, ...(into === undefined ? [] : [into]));
  }

  /** Recomputes the size without the files that were replaced. */
  recomputeSize(): void {
    this.#fullBytes = this.#all.slice(0, -1).reduce((bytes, { plainBytes }) => bytes + plainBytes, 0);
  }

  close(): void {
    for (const valueFile of this.#all) valueFile.close();
  }
}
