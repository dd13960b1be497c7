/**
 * Stores backups in a folder.
 *
 * All calls to the file system are synchronous, because this runs in a thread of its own. Asynchronous calls would use
 * Node's thread pool, where a network mount that hangs would block the writes to the member's log.
 */
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  opendirSync,
  openSync,
  readSync,
  rmdirSync,
  rmSync,
  type Stats,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorText } from '../../base/error-text.js';
import { makeDurableFolders } from '../../disk/os/make-folders.js';
import { codeOf, renameNow, syncFileNow, syncFolderNow } from '../../disk/platform.js';
import { BackupError, Missing, Unreadable } from '../errors.js';
import type { ListedObject, ObjectStore, Pieces } from './object-store.js';

const readBytes = 256 << 10;
/** Sync after this many bytes, because one large sync of a snapshot would stall a WAL on the same disk. */
const syncEveryBytes = 8 << 20;
/**
 * How long to wait before recreating a missing folder. It is probably a mount that will return, and an empty folder
 * would start a new chain.
 */
const recreateAfterMs = 120_000;
/** The number of names per listing batch. A format 1 folder may hold millions, so it is reread for each batch. */
const namesPerBatch = 100_000;
const tempFilePattern = /^\.quorate-[0-9a-f]{16}\.part$/;

export class FolderStore implements ObjectStore {
  readonly name: string;
  #mayCreateRoot = false;
  #rootSeenMs = Number.NEGATIVE_INFINITY;

  constructor(path: string) {
    this.name = path;
  }

  prepare(isInUse: boolean): void {
    this.#mayCreateRoot = true;
    if (isInUse) this.#rootSeenMs = performance.now();
    this.#requireRoot();
  }

  async *list(folder: string): AsyncIterable<ListedObject> {
    yield* this.#entriesIn(folder, '');
  }

  async *walk(folder: string, after: string): AsyncIterable<ListedObject> {
    yield* this.#filesBelow(folder, after);
  }

  *#filesBelow(folder: string, after: string): Iterable<ListedObject> {
    const [first = '', ...rest] = after.split('/');
    for (const entry of this.#entriesIn(folder, first)) {
      if (entry.isFolder) yield* this.#filesInSubfolder(folder, entry.name, entry.name === first ? rest.join('/') : '');
      else if (entry.name > after) yield entry;
    }
  }

  /** Yields a subfolder's files. If it is unreadable, yields the subfolder itself, and its files count as missing. */
  *#filesInSubfolder(folder: string, name: string, after: string): Iterable<ListedObject> {
    try {
      for (const file of this.#filesBelow(`${folder}${name}/`, after)) yield { ...file, name: `${name}/${file.name}` };
    } catch (cause) {
      if (!(cause instanceof Unreadable)) throw cause;
      yield { name, isFolder: true, sizeBytes: 0 };
    }
  }

  *#entriesIn(folder: string, from: string): Iterable<ListedObject> {
    for (const name of this.#namesIn(folder, from)) {
      const entry = tempFilePattern.test(name) ? undefined : this.#entry(folder, name);
      if (entry !== undefined) yield entry;
    }
  }

  /**
   * Describes a directory entry. If `stat` fails, its name decides whether it is a folder, and the error is left to the
   * code that opens it.
   */
  #entry(folder: string, name: string): ListedObject | undefined {
    try {
      const found = this.#read(folder + name, (path) => statSync(path));
      return found && { name, isFolder: found.isDirectory(), sizeBytes: found.size };
    } catch (cause) {
      if (!(cause instanceof Unreadable)) throw cause;
      return { name, isFolder: /^\d{16}$|Z-[\da-f-]+$/.test(name), sizeBytes: 0 };
    }
  }

  async *get(path: string): AsyncIterable<Uint8Array> {
    const open = () => this.#read(path, (full) => openSync(full, 'r'));
    let file = open();
    if (file === undefined) {
      revalidate(dirname(join(this.name, path)));
      file = open();
    }
    if (file === undefined) throw new Missing(path);
    try {
      for (;;) {
        const piece = Buffer.allocUnsafe(readBytes);
        const length = this.#read(path, () => readSync(file, piece)) ?? 0;
        if (length === 0) return;
        yield piece.subarray(0, length);
        if (length === readBytes) await nextTurn();
      }
    } finally {
      closeSync(file);
    }
  }

  async put(path: string, pieces: Pieces): Promise<void> {
    const root = this.#requireRoot();
    const target = join(this.name, path);
    // Two members may write the same file at once.
    const temporary = join(dirname(target), `.quorate-${randomBytes(8).toString('hex')}.part`);
    try {
      await writeDurably(temporary, pieces);
      inheritGroupAccess(root, temporary, 0o660);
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
    makeSharedFolders(join(this.name, folder, '.'), this.name);
  }

  async removeFolder(folder: string): Promise<void> {
    const [first] = this.#namesIn(folder);
    if (first === undefined) this.#ifPresent(() => rmdirSync(join(this.name, folder)));
  }

  async removeUnfinished(folder: string, beforeMs: number): Promise<void> {
    for (const name of this.#namesIn(folder)) {
      if (!tempFilePattern.test(name)) continue;
      const path = join(this.name, folder, name);
      this.#ifPresent(() => statSync(path).mtimeMs < beforeMs && rmSync(path));
    }
  }

  close(): void {}

  *#namesIn(folder: string, from = ''): Iterable<string> {
    this.#requireRoot();
    for (let next: string | undefined = from; next !== undefined;) {
      const lowest: string = next;
      const names = this.#read(folder, (path) => firstNames(path, lowest)) ?? [];
      next = names.length === namesPerBatch ? names.pop() : undefined;
      yield* names;
    }
  }

  #read<T>(path: string, act: (fullPath: string) => T): T | undefined {
    try {
      return this.#ifPresent(() => act(join(this.name, path)));
    } catch (cause) {
      if (path === '' || !['EACCES', 'EPERM', 'EIO', 'EBADMSG', 'EUCLEAN', 'EISDIR', 'ELOOP'].includes(codeOf(cause)))
        throw cause;
      // Check the location first, so that an outage is not reported as one damaged file.
      opendirSync(this.name).closeSync();
      throw new Unreadable(path, errorText(cause));
    }
  }

  /** Runs `act`. Returns undefined if the file is missing but the location exists. */
  #ifPresent<T>(act: () => T): T | undefined {
    try {
      return act();
    } catch (cause) {
      if (!['ENOENT', 'ENOTDIR'].includes(codeOf(cause))) throw cause;
      this.#requireRoot();
      return undefined;
    }
  }

  #requireRoot(): Stats {
    const found = statSync(this.name, { throwIfNoEntry: false });
    if (found?.isDirectory() === false) throw new BackupError(`${this.name} is not a folder`);
    if (found === undefined) {
      if (!this.#mayCreateRoot || performance.now() - this.#rootSeenMs < recreateAfterMs)
        throw new BackupError(`the folder ${this.name} does not exist`);
      makeSharedFolders(this.name);
    }
    this.#rootSeenMs = performance.now();
    return found ?? statSync(this.name);
  }
}

/** Opens the folder to refresh the NFS lookup cache, which remembers a missing file for up to a minute. */
function revalidate(folder: string): void {
  try {
    opendirSync(folder).closeSync();
  } catch {
    // The folder is missing too, or may not be listed.
  }
}

/** Returns the first batch of sorted names, starting at `lowest`. */
function firstNames(path: string, lowest: string): string[] {
  const folder = opendirSync(path, { bufferSize: 1024 });
  try {
    const names: string[] = [];
    let beyond: string | undefined;
    for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) {
      if (entry.name < lowest || (beyond !== undefined && entry.name >= beyond)) continue;
      if (names.push(entry.name) === 1.5 * namesPerBatch) [beyond] = names.sort().splice(namesPerBatch);
    }
    return names.sort().slice(0, namesPerBatch);
  } finally {
    folder.closeSync();
  }
}

/** Creates folders with the group access of `location`, or of their parent if that is not given. */
function makeSharedFolders(path: string, location?: string): void {
  if (existsSync(path) || path === dirname(path)) return;
  makeSharedFolders(dirname(path), location);
  makeDurableFolders(path);
  inheritGroupAccess(statSync(location ?? dirname(path)), path, 0o2770);
}

/**
 * Gives the group of `folder` access to a new file, if that group may write to the folder. Members with different user IDs
 * can then continue each other's chain. A folder that is open to everybody, such as /tmp, counts only if it is setgid.
 */
function inheritGroupAccess(folder: Stats, path: string, mode: number): void {
  if ((folder.mode & 0o020) === 0 || (folder.mode & 0o2002) === 0o002) return;
  try {
    if (statSync(path).gid !== folder.gid) chownSync(path, -1, folder.gid);
    chmodSync(path, mode);
  } catch {
    // This user is not in the group, or the file system has no modes. The file stays private.
  }
}

async function writeDurably(path: string, pieces: Pieces): Promise<void> {
  const file = openSync(path, 'wx', 0o600);
  try {
    let unsynced = 0;
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length;) at += writeSync(file, piece, at);
      unsynced += piece.length;
      if (unsynced < syncEveryBytes) continue;
      syncFileNow(file);
      unsynced = 0;
    }
    syncFileNow(file);
  } finally {
    closeSync(file);
  }
}
