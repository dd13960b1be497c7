/**
 * Collects the files of a snapshot in `snap/incoming`. The folder survives an interrupted transfer and a restart, and
 * the next transfer keeps each chunk whose content has the right hash.
 *
 * Rule: only the transfer that began last may write or take the files. Its token does not survive a restart.
 */
import { createHash, randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, link, mkdir, open, readdir, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { printBytes } from '../../base/go-text.js';
import { syncFile } from '../platform.js';
import { reportProgress } from '../progress-channel.js';
import { noSpaceError } from '../space/room.js';
import { freeBytesOf } from '../values/held-files.js';
import { writeFully } from '../values/write-blocks.js';

const validName = /^(catalog|index|[\da-f]{16}\.values)$/;
/** Extra space for the catalog, the records and the log. */
const marginBytes = 16 << 20;
const chunkBytesMax = 64 << 20;
const syncBytes = 8 << 20;
const abandonedMs = 10 * 60_000;

export const incomingFolderIn = (snapFolder: string): string => join(snapFolder, 'incoming');
export const hashOfChunk = (bytes: Bytes): string => createHash('sha256').update(bytes).digest('hex');

export type FileLengths = Readonly<Record<string, number>>;

export interface ChunkPosition {
  readonly token: string;
  readonly name: string;
  readonly offset: number;
}

/** Receives a snapshot's files. Error messages are passed on to the sender. */
export interface FileIntake {
  /** Resolves to how much of each file is left from earlier transfers. */
  begin(lengths: FileLengths): Promise<{ token: string; present: FileLengths }>;
  write(place: ChunkPosition, bytes: Bytes): Promise<void>;
  has(place: ChunkPosition, length: number, hash: string): Promise<boolean>;
}

/** One instance per folder, because a repair reopens the folder while an operation may still be running. */
const byFolder = new Map<string, IncomingFiles>();

export class IncomingFiles implements FileIntake {
  #transfer: { readonly token: string; readonly lengths: FileLengths } | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #usedMs = performance.now();

  static in(snapFolder: string): IncomingFiles {
    const folder = resolve(incomingFolderIn(snapFolder));
    const files = byFolder.get(folder) ?? new IncomingFiles(folder);
    byFolder.set(folder, files);
    return files;
  }

  private constructor(readonly folder: string) {}

  #inOrder<T>(act: () => Promise<T>): Promise<T> {
    this.#usedMs = performance.now();
    const done = this.#last.then(act);
    this.#last = done.catch(() => {});
    return done;
  }

  begin(lengths: FileLengths): ReturnType<FileIntake['begin']> {
    return this.#inOrder(async () => {
      const entries = Object.entries(lengths);
      if (!entries.every(([name, length]) => validName.test(name) && isSize(length)))
        throw new Error('invalid list of files');
      this.#transfer = undefined;
      const present = await this.#keepOnly(lengths);
      // Installing the snapshot copies the last value file, or all of them if hard links are unsupported.
      const copied = (await this.#canLink()) ? entries.filter(([name]) => name.endsWith('.values')).slice(-1) : entries;
      const copyBytes = copied.reduce((sum, [, length]) => sum + length, 0);
      const needed = entries.reduce(
        (sum, [name, length]) => sum + 1.05 * length - (present[name] ?? 0),
        copyBytes + marginBytes,
      );
      if (freeBytesOf(this.folder) < needed)
        throw noSpaceError(`the snapshot needs ${printBytes(Math.ceil(needed))} more in ${this.folder}`);
      // Create all files now. If writes created them, removing the folder mid-transfer could leave a file without its
      // first chunks.
      for (const [name] of entries) await (await open(join(this.folder, name), 'a', 0o600)).close();
      this.#transfer = { token: randomUUID(), lengths };
      return { token: this.#transfer.token, present };
    });
  }

  async #keepOnly(lengths: FileLengths): Promise<FileLengths> {
    await mkdir(this.folder, { recursive: true, mode: 0o700 });
    const present: Record<string, number> = {};
    for (const name of await readdir(this.folder)) {
      const path = join(this.folder, name);
      if (!Object.hasOwn(lengths, name)) await rm(path, { recursive: true });
      else {
        present[name] = Math.min(lengths[name] ?? 0, (await stat(path)).size);
        await truncate(path, present[name]);
      }
    }
    return present;
  }

  async #canLink(): Promise<boolean> {
    const [file, other] = [join(this.folder, 'catalog'), join(this.folder, 'link')];
    await writeFile(file, '', { mode: 0o600 });
    return link(file, other).then(
      () => rm(other).then(() => true),
      () => false,
    );
  }

  write(place: ChunkPosition, bytes: Bytes): Promise<void> {
    return this.#withFile(place, async (file) => {
      await writeFully(file.fd, bytes, place.offset);
      if ((place.offset % syncBytes) + bytes.length >= syncBytes) await syncFile(file.fd);
    });
  }

  has(place: ChunkPosition, length: number, hash: string): Promise<boolean> {
    return this.#withFile(place, async (file) => {
      const { buffer, bytesRead } = await file.read(new Uint8Array(Math.min(length, chunkBytesMax)), {
        position: place.offset,
      });
      return hashOfChunk(buffer.subarray(0, bytesRead)) === hash;
    });
  }

  #withFile<T>({ token, name, offset }: ChunkPosition, use: (file: FileHandle) => Promise<T>): Promise<T> {
    return this.#inOrder(async () => {
      if (!Object.hasOwn(this.#lengthsOf(token), name) || !isSize(offset)) throw new Error('invalid chunk');
      reportProgress();
      return this.#use(name, use);
    });
  }

  async #use<T>(name: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
    const path = join(this.folder, name);
    const file = await open(path, constants.O_RDWR);
    try {
      return await use(file);
    } catch (cause) {
      // After a failed sync, the page cache may hold bytes that never reached the disk.
      await rm(path, { force: true });
      throw cause;
    } finally {
      await file.close();
    }
  }

  #lengthsOf(token: string): FileLengths {
    if (this.#transfer?.token !== token) throw new Error('this file transfer has ended');
    return this.#transfer.lengths;
  }

  /** Completes the transfer once all chunks are confirmed. `move` renames the folder to its final name. */
  take(token: string, move: (folder: string) => Promise<void>): Promise<void> {
    return this.#inOrder(async () => {
      for (const name of Object.keys(this.#lengthsOf(token))) await this.#use(name, (file) => syncFile(file.fd));
      this.#transfer = undefined;
      await move(this.folder);
    });
  }

  /**
   * Removes the files of an abandoned transfer. Called while the member is applying entries, and so needs no snapshot.
   */
  removeIfAbandoned(): void {
    if (performance.now() - this.#usedMs >= abandonedMs) void this.remove();
  }

  remove(): Promise<void> {
    return this.#inOrder(() => {
      this.#transfer = undefined;
      return rm(this.folder, { recursive: true, force: true });
    });
  }
}

const isSize = (size: number): boolean => Number.isSafeInteger(size) && size >= 0;
