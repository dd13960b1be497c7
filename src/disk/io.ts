/**
 * The port through which the storage engine reaches files, free space and clocks. `node-io.ts` implements it
 * with the operating system, and `sim/` with a disk that loses what was not synced.
 *
 * Calls that return no promise and take no callback block the thread. Failures are errors with a `code` and a `syscall`, as Node's.
 *
 * Content is durable once its file is synced. A created, renamed or removed name is durable once its folder is synced.
 */
import type { Bytes } from '../base/bytes.js';

/** New files are accessible only to their owner. */
export type OpenMode =
  /** An existing file, for reading. */
  | 'read'
  /** Like `read`, but bypasses the page cache. Fails with `EINVAL` where that is not possible. */
  | 'direct'
  /** An existing file, for reading and writing. */
  | 'update'
  /** Like `update`, but a missing file is created. */
  | 'create'
  /** Like `create`, but an existing file is emptied. */
  | 'replace'
  /** Like `create`, but each write is durable when it completes. */
  | 'writeThrough';

export interface OpenFile {
  sizeNow(): number;
  /** Reads into `into[at, at + length)`. Returns the number of bytes read. */
  readNow(into: Bytes, at: number, length: number, offset: number): number;
  read(into: Bytes, offset: number): Promise<number>;
  /** Loads bytes into the page cache, best effort, using one thread and little memory. */
  prefetch(offset: number, length: number): Promise<void>;
  /** Writes all bytes. After a failure, some of them may have been written. */
  writeNow(bytes: Bytes, offset: number): void;
  /** Asynchronous `writeNow`. Takes a callback instead of returning a promise, because it is on the WAL's hot path. */
  write(bytes: Bytes, offset: number, done: (failure: Error | null) => void): void;
  truncateNow(sizeBytes: number): void;
  truncate(sizeBytes: number): Promise<void>;
  syncNow(): void;
  sync(): Promise<void>;
  /** Locks the file until it is closed. Returns false if another process has locked it. */
  tryLock(): boolean;
  closeNow(): void;
  /** Closes without blocking. Closing an unlinked file frees its blocks, which is slow if the file is large. */
  close(): Promise<void>;
}

export interface PathStats {
  readonly isFolder: boolean;
  readonly sizeBytes: number;
  /** Less than the size if the file is sparse. */
  readonly allocatedBytes: number;
  readonly device: number;
}

/** The result of `statfs`, except that `bavail` counts all blocks that this process may use. */
export type VolumeStats = Record<'type' | 'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree', number> & {
  frsize?: number;
};

export interface Io {
  openNow(path: string, mode: OpenMode): OpenFile;
  open(path: string, mode: OpenMode): Promise<OpenFile>;
  exists(path: string): boolean;
  /** Undefined if the path does not exist. */
  statNow(path: string): PathStats | undefined;
  /** Undefined unless the path is a symbolic link. */
  linkTargetOf(path: string): string | undefined;
  listNow(folder: string): string[];
  list(folder: string): Promise<string[]>;
  /** Creates a folder. The parent must exist, and the folder must not. */
  makeFolderNow(path: string): void;
  /** Removes a file, or a folder with its contents. Does nothing if the path does not exist. */
  removeNow(path: string): void;
  remove(path: string): Promise<void>;
  /** Replaces `to` if it is a file. */
  renameNow(from: string, to: string): void;
  rename(from: string, to: string): Promise<void>;
  link(from: string, to: string): Promise<void>;
  /** Copies a file without syncing the copy. */
  copy(from: string, to: string): Promise<void>;
  syncFolderNow(path: string): void;
  syncFolder(path: string): Promise<void>;
  /** Prevents reflink copies of the file, where the file system allows it. May discard the file's content. */
  preventReflinks(path: string): void;
  volumeNow(path: string): VolumeStats;
  /** Updates a path's times. It never fails, and settles only when the disk responds. */
  touch(path: string): Promise<void>;

  /** A monotonic clock. */
  nowMs(): number;
  wallMs(): number;
  /** How long the thread has waited for events so far. */
  idleMs(): number;
  /** Sets a timer that does not keep the process alive. Returns a function that cancels it. */
  after(ms: number, call: () => void): () => void;
  sleep(ms: number): Promise<void>;
  nextTurn(): Promise<void>;
  /** Calls back once the current call stack has ended. */
  soon(call: () => void): void;

  /** A random integer in [0, below). */
  random(below: number): number;
  /** Ends the process at once. */
  exit(code: number): void;
  /**
   * Returns `bytes`, except in the simulator, which shrinks it so that a short run reaches every code path. Use it only
   * for sizes and thresholds that no file format depends on.
   */
  scaled(bytes: number): number;
}

export function writeFully(file: OpenFile, bytes: Bytes, offset: number): Promise<void> {
  return new Promise((resolve, reject) => file.write(bytes, offset, (cause) => (cause ? reject(cause) : resolve())));
}

/** Opens a file for the duration of `use`. */
export function withFileNow<T>(io: Io, path: string, mode: OpenMode, use: (file: OpenFile) => T): T {
  const file = io.openNow(path, mode);
  try {
    return use(file);
  } finally {
    file.closeNow();
  }
}

export async function withFile<T>(
  io: Io,
  path: string,
  mode: OpenMode,
  use: (file: OpenFile) => Promise<T>,
): Promise<T> {
  const file = await io.open(path, mode);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Reads a small file. */
export function readFileNow(io: Io, path: string): Bytes {
  return withFileNow(io, path, 'read', (file) => {
    const bytes = new Uint8Array(file.sizeNow());
    return bytes.subarray(0, file.readNow(bytes, 0, bytes.length, 0));
  });
}

/** Replaces a small file's content, without a sync. */
export function writeFileNow(io: Io, path: string, bytes: Bytes): void {
  withFileNow(io, path, 'replace', (file) => file.writeNow(bytes, 0));
}

/** The size of a file that must exist. */
export const fileBytesOf = (io: Io, path: string): number => withFileNow(io, path, 'read', (file) => file.sizeNow());

/** Like `fileBytesOf`, without blocking on the disk. */
export const readFileSize = (io: Io, path: string): Promise<number> =>
  withFile(io, path, 'read', async (file) => file.sizeNow());

/** Calls `call` every `ms` milliseconds. Returns a function that stops the timer. */
export function every(io: Io, ms: number, call: () => void): () => void {
  const run = () => {
    cancel = io.after(ms, run);
    call();
  };
  let cancel = io.after(ms, run);
  return () => cancel();
}
