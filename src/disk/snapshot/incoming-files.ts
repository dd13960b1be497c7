/**
 * Collects the files of a snapshot in `snap/incoming`. The folder survives an interrupted transfer and a restart, and
 * the next transfer skips each chunk that is already there with a matching hash.
 *
 * Rule: only the transfer that began last may write the files or complete them. Its token does not survive a restart.
 */
import { createHash, randomUUID } from 'node:crypto';
import { join, resolve } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { printBytes } from '../../base/text/go-text.js';
import { type Io, type OpenFile, withFile, writeFully } from '../io.js';
import { makeFolders } from '../os/make-folders.js';
import { reportProgress } from '../progress-channel.js';
import { noSpaceError } from '../space/disk-reserve.js';
import { freeBytesOf } from '../values/held-files.js';

const validName = /^(catalog|index|[\da-f]{16}\.values)$/;
/** Extra space for the catalog, the records and the log. */
const marginBytes = 16 << 20;
const chunkBytesMax = 64 << 20;
const syncIntervalBytes = 8 << 20;

export const incomingFolderIn = (snapFolder: string): string => join(snapFolder, 'incoming');
export const hashOfChunk = (bytes: Bytes): string => createHash('sha256').update(bytes).digest('hex');

export type FileLengths = Readonly<Record<string, number>>;

export interface ChunkPosition {
  readonly token: string;
  readonly name: string;
  readonly offset: number;
}

/** Receives a snapshot's files. Error messages are passed on to the sender. */
export interface FileReceiver {
  /** Starts a transfer. Resolves to its token, and the bytes of each file that earlier transfers left on disk. */
  begin(lengths: FileLengths): Promise<{ token: string; present: FileLengths }>;
  write(position: ChunkPosition, bytes: Bytes): Promise<void>;
  has(position: ChunkPosition, length: number, hash: string): Promise<boolean>;
}

/** One instance per folder, because a repair reopens the folder while an operation may still be running. */
const instances = new WeakMap<Io, Map<string, IncomingFiles>>();

export class IncomingFiles implements FileReceiver {
  #transfer: { readonly token: string; readonly lengths: FileLengths } | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  /** The background sync, which overlaps the next writes. A failure deletes the file and fails the transfer. */
  #syncing: Promise<void> = Promise.resolve();

  static in(io: Io, snapFolder: string): IncomingFiles {
    const folder = resolve(incomingFolderIn(snapFolder));
    const byFolder = instances.get(io) ?? new Map<string, IncomingFiles>();
    instances.set(io, byFolder);
    const files = byFolder.get(folder) ?? new IncomingFiles(io, folder);
    byFolder.set(folder, files);
    return files;
  }

  private constructor(
    private readonly io: Io,
    readonly folder: string,
  ) {}

  #enqueue<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(act);
    this.#queue = done.catch(() => {});
    return done;
  }

  begin(lengths: FileLengths): ReturnType<FileReceiver['begin']> {
    return this.#enqueue(async () => {
      const entries = Object.entries(lengths);
      if (!entries.every(([name, length]) => validName.test(name) && isSize(length)))
        throw new Error('invalid list of files');
      await this.#endTransfer();
      const present = await this.#pruneLeftovers(lengths);
      // Installing the snapshot copies the last value file, or all of them if hard links are unsupported.
      const copied = (await this.#canLink()) ? entries.filter(([name]) => name.endsWith('.values')).slice(-1) : entries;
      const copyBytes = copied.reduce((sum, [, length]) => sum + length, 0);
      const needed = entries.reduce(
        (sum, [name, length]) => sum + 1.05 * length - (present[name] ?? 0),
        copyBytes + this.io.scaled(marginBytes),
      );
      if (freeBytesOf(this.folder, this.io) < needed)
        throw noSpaceError(`the snapshot needs ${printBytes(Math.ceil(needed))} more in ${this.folder}`);
      // Create all files now. If writes created them, removing the folder mid-transfer could leave a file without its
      // first chunks.
      for (const [name] of entries) await (await this.io.open(join(this.folder, name), 'create')).close();
      this.#transfer = { token: randomUUID(), lengths };
      return { token: this.#transfer.token, present };
    });
  }

  async #pruneLeftovers(lengths: FileLengths): Promise<FileLengths> {
    const { io } = this;
    makeFolders(this.folder, io);
    const present: Record<string, number> = {};
    for (const name of await io.list(this.folder)) {
      const path = join(this.folder, name);
      if (!Object.hasOwn(lengths, name)) await io.remove(path);
      else {
        await withFile(io, path, 'update', (file) => {
          present[name] = Math.min(lengths[name] ?? 0, file.sizeNow());
          return file.truncate(present[name]);
        });
      }
    }
    return present;
  }

  async #canLink(): Promise<boolean> {
    const [file, other] = [join(this.folder, 'catalog'), join(this.folder, 'link')];
    await (await this.io.open(file, 'replace')).close();
    return this.io.link(file, other).then(
      () => this.io.remove(other).then(() => true),
      () => false,
    );
  }

  write(position: ChunkPosition, bytes: Bytes): Promise<void> {
    return this.#enqueue(async () => {
      await this.#withFile(position, (file) => writeFully(file, bytes, position.offset));
      const intervalBytes = this.io.scaled(syncIntervalBytes);
      if ((position.offset % intervalBytes) + bytes.length < intervalBytes) return;
      await this.#syncing;
      this.#syncing = this.#openAndRun(position.name, (file) => file.sync());
      this.#syncing.catch(() => {});
    });
  }

  has(position: ChunkPosition, length: number, hash: string): Promise<boolean> {
    return this.#enqueue(() =>
      this.#withFile(position, async (file) => {
        const bytes = new Uint8Array(Math.min(length, chunkBytesMax));
        return hashOfChunk(bytes.subarray(0, await file.read(bytes, position.offset))) === hash;
      }),
    );
  }

  async #withFile<T>({ token, name, offset }: ChunkPosition, use: (file: OpenFile) => Promise<T>): Promise<T> {
    if (!Object.hasOwn(this.#lengthsOf(token), name) || !isSize(offset)) throw new Error('invalid chunk');
    reportProgress();
    try {
      return await this.#openAndRun(name, use);
    } catch (cause) {
      // If a failed sync has removed the file, report that failure to the sender.
      await this.#syncing;
      throw cause;
    }
  }

  async #endTransfer(): Promise<void> {
    this.#transfer = undefined;
    await this.#syncing.catch(() => {});
    this.#syncing = Promise.resolve();
  }

  async #openAndRun<T>(name: string, use: (file: OpenFile) => Promise<T>): Promise<T> {
    const path = join(this.folder, name);
    const file = await this.io.open(path, 'update');
    try {
      return await use(file);
    } catch (cause) {
      // After a failed sync, the page cache may hold bytes that never reached the disk.
      await this.io.remove(path);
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
  complete(token: string, move: (folder: string) => Promise<void>): Promise<void> {
    return this.#enqueue(async () => {
      const names = Object.keys(this.#lengthsOf(token));
      await this.#syncing;
      for (const name of names) await this.#openAndRun(name, (file) => file.sync());
      this.#transfer = undefined;
      await move(this.folder);
    });
  }

  /** Resolves when the operations queued so far have finished. */
  settled(): Promise<unknown> {
    return this.#queue;
  }

  /** Removes the files in the background. After a failure, the next snapshot or the next start tries again. */
  remove(): void {
    void this.#enqueue(async () => {
      await this.#endTransfer();
      return this.io.remove(this.folder);
    });
  }
}

const isSize = (size: number): boolean => Number.isSafeInteger(size) && size >= 0;
