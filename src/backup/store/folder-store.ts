/**
 * Backups in a folder.
 *
 * All calls to the file system are synchronous, because this runs in a thread of its own. Asynchronous calls would use
 * Node's thread pool, where a network mount that hangs would block the writes to the member's log.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, openSync, readdirSync, readSync, rmdirSync, rmSync, statSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { makeDurableFolders } from '../../disk/make-folders.js';
import { codeOf, renameNow, syncFileNow, syncFolderNow } from '../../disk/platform.js';
import { BackupError, Missing } from '../errors.js';
import type { Listed, ObjectStore, Pieces } from './object-store.js';

const readBytes = 256 << 10;
/** A single sync of a whole snapshot would delay the member's log, if both are on one disk. */
const syncBytes = 8 << 20;
/** A folder that has vanished is probably a mount that will return. A new one in its place would begin a new chain. */
const recreateAfterMs = 120_000;
const unfinished = /^\.quorate-[0-9a-f]{16}\.part$/;

export class FolderStore implements ObjectStore {
  readonly name: string;
  #creates = false;
  #seenMs = Number.NEGATIVE_INFINITY;

  constructor(path: string) {
    this.name = path;
  }

  prepare(isInUse: boolean): void {
    this.#creates = true;
    if (isInUse) this.#seenMs = performance.now();
    this.#requireRoot();
  }

  async *list(folder: string, after = ''): AsyncIterable<Listed> {
    for (const name of this.#namesIn(folder)) {
      if (name <= after || unfinished.test(name)) continue;
      const found = statSync(join(this.name, folder, name), { throwIfNoEntry: false });
      if (found !== undefined) yield { name, isFolder: found.isDirectory(), sizeBytes: found.size };
    }
  }

  async *get(path: string): AsyncIterable<Uint8Array> {
    const file = this.#ifPresent(() => openSync(join(this.name, path), 'r'));
    if (file === undefined) throw new Missing(path);
    try {
      for (;;) {
        const piece = Buffer.allocUnsafe(readBytes);
        const length = readSync(file, piece);
        if (length === 0) return;
        yield piece.subarray(0, length);
        if (length === readBytes) await nextTurn();
      }
    } finally {
      closeSync(file);
    }
  }

  async put(path: string, pieces: Pieces): Promise<void> {
    this.#requireRoot();
    const target = join(this.name, path);
    // Two members may write the same file at once.
    const temporary = join(dirname(target), `.quorate-${randomBytes(8).toString('hex')}.part`);
    try {
      await writeDurably(temporary, pieces);
      renameNow(temporary, target);
    } catch (cause) {
      this.#ifPresent(() => rmSync(temporary));
      throw cause;
    }
    syncFolderNow(dirname(target));
  }

  async remove(path: string): Promise<void> {
    this.#ifPresent(() => rmSync(join(this.name, path)));
    await nextTurn();
  }

  async makeFolder(folder: string): Promise<void> {
    this.#requireRoot();
    makeDurableFolders(join(this.name, folder));
  }

  async removeFolder(folder: string): Promise<void> {
    if (this.#namesIn(folder).length === 0) this.#ifPresent(() => rmdirSync(join(this.name, folder)));
  }

  async removeUnfinished(folder: string, beforeMs: number): Promise<void> {
    for (const name of this.#namesIn(folder).filter((each) => unfinished.test(each))) {
      const path = join(this.name, folder, name);
      this.#ifPresent(() => statSync(path).mtimeMs < beforeMs && rmSync(path));
    }
  }

  close(): void {}

  #namesIn(folder: string): string[] {
    this.#requireRoot();
    return this.#ifPresent(() => readdirSync(join(this.name, folder)))?.sort() ?? [];
  }

  /** Undefined if a file is missing although the place is there. */
  #ifPresent<T>(act: () => T): T | undefined {
    try {
      return act();
    } catch (cause) {
      if (!['ENOENT', 'ENOTDIR'].includes(codeOf(cause))) throw cause;
      this.#requireRoot();
      return undefined;
    }
  }

  #requireRoot(): void {
    const found = statSync(this.name, { throwIfNoEntry: false });
    if (found?.isDirectory() === false) throw new BackupError(`${this.name} is not a folder`);
    if (found === undefined) {
      if (!this.#creates || performance.now() - this.#seenMs < recreateAfterMs)
        throw new BackupError(`the folder ${this.name} does not exist`);
      makeDurableFolders(this.name);
    }
    this.#seenMs = performance.now();
  }
}

async function writeDurably(path: string, pieces: Pieces): Promise<void> {
  const file = openSync(path, 'wx', 0o600);
  try {
    let unsynced = 0;
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; ) at += writeSync(file, piece, at);
      unsynced += piece.length;
      if (unsynced < syncBytes) continue;
      syncFileNow(file);
      unsynced = 0;
    }
    syncFileNow(file);
  } finally {
    closeSync(file);
  }
}
