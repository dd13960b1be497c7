/**
 * The port through which files are accessed. `disk/` implements it with the operating system, `sim/` with a disk that
 * loses what was not synced.
 *
 * There are two kinds of calls. Those that end in `Now`, and those that read, return when they are done and throw
 * `DiskFailure`. They are meant for startup, before any client is served. The others report through `done`, in the
 * order in which the disk completes them.
 *
 * A created, renamed or removed name is durable once its directory is synced. Content is durable once it is synced or
 * written through.
 */
import type { Bytes } from '../../base/bytes.js';

export class DiskFailure extends Error {
  override readonly name = 'DiskFailure';

  /** `code` is the operating system's: `ENOSPC`, `EIO`... */
  constructor(
    readonly code: string,
    readonly path: string,
    message: string,
  ) {
    super(message);
  }
}

/** Called with the failure, or with `undefined` on success. */
export type Done = (failure: DiskFailure | undefined) => void;

export interface DiskFile {
  readonly path: string;
  /** Length of the file, including preallocated zeroes. */
  readonly sizeBytes: number;
  /**
   * Writes `bytes[0, length)` at `offset`, through to the disk. Only one write may be in flight, and `bytes` must not
   * change until `done`.
   */
  write(bytes: Bytes, length: number, offset: number, done: Done): void;
  truncate(sizeBytes: number, done: Done): void;
  writeNow(bytes: Bytes, length: number, offset: number): void;
  truncateNow(sizeBytes: number): void;
  /** Syncs content and length. */
  syncNow(): void;
  close(): void;
}

export interface Disk {
  /** The names in a directory, or undefined when it does not exist. */
  list(directory: string): string[] | undefined;
  /** Reads a file, into `reuse` if that is long enough. Only the first `length` bytes belong to the file. */
  read(path: string, reuse?: Bytes): { readonly bytes: Bytes; readonly length: number };
  /** Fills `into` from `offset` up to the file's end, and returns the file's length. If absent, `read` is used. */
  readInto?(path: string, into: Bytes, offset: number): number;
  /** Whether all bytes are zero, by a comparison that is quicker than a loop in JavaScript. */
  isZero?(bytes: Bytes): boolean;
  /** Creates missing parents too. Only the owner has access. */
  makeDirectoryNow(path: string): void;
  /** Opens a file whose writes go through to the disk. A missing file is created, with access for the owner only. */
  open(path: string): DiskFile;
  renameNow(from: string, to: string): void;
  /** Removes a file, or a directory with its contents. Does nothing when the path does not exist. */
  removeNow(path: string): void;
  syncDirectoryNow(path: string): void;

  rename(from: string, to: string, done: Done): void;
  remove(path: string, done: Done): void;
  syncDirectory(path: string, done: Done): void;
  /** Whether the disk is too full for optional files, such as preallocated segments. */
  isLowOnSpace?(): boolean;
  /** Calls back once the current call stack has ended. */
  defer(call: () => void): void;
}
