/**
 * Disk space that a member holds for the time when its disk is full. It is a folder:
 *
 *     space             its blocks are given back by shortening it
 *     inode-0 ... 15    empty files, for a file system that has no inode left
 *
 * The content means nothing, and any of it may be missing. It stays when the member stops, because the next start needs
 * it if the disk has filled meanwhile.
 */
import { randomFillSync } from 'node:crypto';
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { syncFileThen } from '../platform.js';
import { withDescriptor } from '../spare-descriptors.js';
import { writeFullyNow } from './room.js';

export const spareFilesMax = 16;
const spareNames = Array.from({ length: spareFilesMax }, (_, i) => `inode-${i}`);
const probeFiles = 4;

let filling: Uint8Array | undefined;
/** Random bytes, because a file system that compresses gives zeroes no space. */
function fill(file: number, from: number, to: number): void {
  filling ??= randomFillSync(new Uint8Array(128 << 10));
  for (let at = from; at < to; at += filling.length) writeFullyNow(file, filling.subarray(0, to - at), at);
}

export class Reserve {
  readonly #folder: string;
  readonly #path: string;
  bytes = 0;
  #spares: string[] = [];

  /** Takes over what an earlier run has left, and writes nothing. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#path = join(folder, 'space');
    this.inspect();
  }

  get spareFiles(): number {
    return this.#spares.length;
  }

  /** An operator may have deleted the files, and a copy of the directory may be sparse. */
  inspect(): void {
    this.#spares = [];
    try {
      this.#spares = readdirSync(this.#folder).filter((name) => spareNames.includes(name));
      const { size, blocks } = statSync(this.#path);
      this.bytes = size > 1 << 20 && blocks === 0 ? 0 : size;
    } catch {
      this.bytes = 0;
    }
  }

  /** Throws if the disk is full, and keeps what it has got until then. */
  growTo(bytes: number): void {
    this.#makeFolder();
    const file = this.#open();
    try {
      ftruncateSync(file, this.bytes);
      fill(file, this.bytes, bytes);
    } finally {
      this.bytes = fstatSync(file).size;
      // Otherwise the kernel writes it all at once later, and syncs of the log wait for that.
      syncFileThen(file, () => closeSync(file));
    }
    for (const name of spareNames.filter((each) => !this.#spares.includes(each))) {
      withDescriptor(() => writeFileSync(join(this.#folder, name), '', { mode: 0o600 }));
      this.#spares.push(name);
    }
  }

  /** Returns false if there was nothing left to give back. */
  release(bytes: number): boolean {
    if (this.bytes === 0) return false;
    this.bytes = Math.max(0, this.bytes - bytes);
    try {
      const file = this.#open();
      try {
        ftruncateSync(file, this.bytes);
      } finally {
        closeSync(file);
      }
    } catch {
      // With copy on write, even shortening a file may need space.
      this.bytes = 0;
      rmSync(this.#path, { force: true });
    }
    return true;
  }

  /** Gives one inode back. Returns false if there is none. */
  releaseFile(): boolean {
    const name = this.#spares.pop();
    if (name !== undefined) rmSync(join(this.#folder, name), { force: true });
    return name !== undefined;
  }

  /** Throws unless a few files with `bytes` in all can be written. Only this shows the limit of a user's quota. */
  probe(bytes: number): void {
    this.#makeFolder();
    const paths = Array.from({ length: probeFiles }, (_, i) => join(this.#folder, `probe-${i}`));
    try {
      for (const path of paths) {
        const file = withDescriptor(() => openSync(path, 'w', 0o600));
        try {
          fill(file, 0, Math.ceil(bytes / probeFiles));
        } finally {
          closeSync(file);
        }
      }
    } finally {
      for (const path of paths) rmSync(path, { force: true });
    }
  }

  /** Its parent is not created: if that is gone, somebody is deleting the data directory. */
  #makeFolder(): void {
    if (!existsSync(this.#folder)) mkdirSync(this.#folder, 0o700);
  }

  #open(): number {
    return withDescriptor(() => openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600));
  }
}
