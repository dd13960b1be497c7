/**
 * Implements `Disk` with the files of the operating system.
 *
 * Every write is synced, either by an `O_DSYNC` descriptor or, where that is not enough (`platform.ts`), by a following `fdatasync`.
 * `O_DSYNC` saves a call per write: measured 127 us p50 and 208 us p99, against 144 and 1,372 us.
 */
import {
  closeSync,
  constants,
  fstatSync,
  ftruncate,
  ftruncateSync,
  openSync,
  readdirSync,
  readSync,
  rm,
  rmSync,
  write,
  writeSync,
} from 'node:fs';
import { performance } from 'node:perf_hooks';
import { noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { type Disk, DiskFailure, type DiskFile, type Done } from '../wire/wal/disk.js';
import { makeFolders } from './make-folders.js';
import {
  codeOf,
  rename,
  renameNow,
  syncFileNow,
  syncFileThen,
  syncFolder,
  syncFolderNow,
  tryLock,
  writeThroughFlag,
} from './platform.js';
import { withDescriptor } from './spare-descriptors.js';
import { WritePlacement } from './write-placement.js';

export interface DiskOptions {
  /** Never sync. A power failure may then destroy all data. */
  readonly unsafeNoFsync?: boolean;
  /** Locks each file while it is open, so that no other server writes to it. */
  readonly locksFiles?: boolean;
  /** Receives the duration and size of each write, including its sync. Used for metrics and warnings. */
  readonly observe?: (tookMs: number, bytes: number) => void;
  /** Returns whether a write may currently block the main thread. */
  readonly mayBlock?: (() => boolean) | undefined;
}

/** How long the event loop has waited for events so far. Runtimes other than Node may not report it. */
const idleMs = (): number => performance.nodeTiming?.idleTime ?? 0;

export class NodeDisk implements Disk {
  readonly #options: DiskOptions;

  constructor(options: DiskOptions = {}) {
    this.#options = options;
  }

  list(directory: string): string[] | undefined {
    return reportingFailures(directory, () => {
      try {
        return readdirSync(directory);
      } catch (error) {
        if (codeOf(error) === 'ENOENT') return undefined;
        throw error;
      }
    });
  }

  read(path: string, reuse?: Uint8Array): { readonly bytes: Uint8Array; readonly length: number } {
    return reportingFailures(path, () => {
      const descriptor = openSync(path, 'r');
      try {
        const { size } = fstatSync(descriptor);
        const bytes = reuse !== undefined && reuse.length >= size ? reuse : new Uint8Array(size);
        return { bytes, length: fill(descriptor, bytes.subarray(0, size), 0) };
      } finally {
        closeSync(descriptor);
      }
    });
  }

  readInto(path: string, into: Uint8Array, offset: number): number {
    return reportingFailures(path, () => {
      const descriptor = openSync(path, 'r');
      try {
        fill(descriptor, into, offset);
        return fstatSync(descriptor).size;
      } finally {
        closeSync(descriptor);
      }
    });
  }

  makeDirectoryNow(path: string): void {
    reportingFailures(path, () => makeFolders(path));
  }

  open(path: string): DiskFile {
    return reportingFailures(path, () => new NodeFile(path, this.#options));
  }

  renameNow(from: string, to: string): void {
    reportingFailures(from, () => renameNow(from, to));
  }

  removeNow(path: string): void {
    reportingFailures(path, () => rmSync(path, { recursive: true, force: true }));
  }

  syncDirectoryNow(path: string): void {
    if (!this.#options.unsafeNoFsync) reportingFailures(path, () => syncFolderNow(path));
  }

  rename(from: string, to: string, done: Done): void {
    report(rename(from, to), from, done);
  }

  remove(path: string, done: Done): void {
    rm(path, { recursive: true, force: true }, (error) => done(failureOf(error, path)));
  }

  syncDirectory(path: string, done: Done): void {
    if (this.#options.unsafeNoFsync) this.soon(() => done(undefined));
    else report(syncFolder(path), path, done);
  }

  soon(call: () => void): void {
    queueMicrotask(call);
  }
}

class NodeFile implements DiskFile {
  readonly #descriptor: number;
  readonly #options: DiskOptions;
  /** Whether each write must be followed by `fdatasync`. */
  readonly #syncAfter: boolean;
  #sizeBytes: number;
  readonly #placement = new WritePlacement();

  // The write in flight.
  #isWriting = false;
  #bytes: Uint8Array = noBytes;
  #at = 0;
  #length = 0;
  #offset = 0;
  #startedMs = 0;
  #startedIdleMs = 0;
  #done: Done = () => {};
  readonly #wrote = (error: Error | null, count: number) => this.#onWritten(error, count);
  readonly #synced = (error: Error | null) => {
    this.#placement.pooled(idleMs() - this.#startedIdleMs);
    this.#onSynced(error);
  };

  constructor(
    readonly path: string,
    options: DiskOptions,
  ) {
    const sync = options.unsafeNoFsync !== true;
    const through = sync ? writeThroughFlag() : 0;
    this.#descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT | through, 0o600);
    if (options.locksFiles === true && !tryLock(this.#descriptor, 'exclusive')) {
      closeSync(this.#descriptor);
      throw Object.assign(new Error(`${path} is in use by another server: file already locked`), { code: 'EAGAIN' });
    }
    this.#options = options;
    this.#syncAfter = sync && through === 0;
    this.#sizeBytes = fstatSync(this.#descriptor).size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  write(bytes: Uint8Array, length: number, offset: number, done: Done): void {
    check(!this.#isWriting, 'a file has at most one write in flight');
    this.#isWriting = true;
    this.#bytes = bytes;
    this.#at = 0;
    this.#length = length;
    this.#offset = offset;
    this.#done = done;
    this.#startedMs = performance.now();
    if (this.#options.mayBlock?.() !== false && this.#placement.blocks(length)) {
      queueMicrotask(this.#writeWaiting);
      return;
    }
    this.#startedIdleMs = idleMs();
    write(this.#descriptor, bytes, 0, length, offset, this.#wrote);
  }

  /** Writes on the main thread, after this turn's socket writes. */
  readonly #writeWaiting = (): void => {
    this.#startedMs = performance.now();
    try {
      this.#writeAll(this.#bytes, this.#length, this.#offset);
    } catch (error) {
      return this.#finish(failureOf(error, this.path));
    }
    this.#placement.blocked(performance.now() - this.#startedMs);
    this.#onSynced(null);
  };

  truncate(sizeBytes: number, done: Done): void {
    this.#sizeBytes = sizeBytes;
    ftruncate(this.#descriptor, sizeBytes, (error) => done(failureOf(error, this.path)));
  }

  writeNow(bytes: Uint8Array, length: number, offset: number): void {
    reportingFailures(this.path, () => this.#writeAll(bytes, length, offset));
    this.#sizeBytes = Math.max(this.#sizeBytes, offset + length);
  }

  #writeAll(bytes: Uint8Array, length: number, offset: number): void {
    for (let at = 0; at < length; ) at += writeSync(this.#descriptor, bytes, at, length - at, offset + at);
    if (this.#syncAfter) syncFileNow(this.#descriptor);
  }

  truncateNow(sizeBytes: number): void {
    reportingFailures(this.path, () => ftruncateSync(this.#descriptor, sizeBytes));
    this.#sizeBytes = sizeBytes;
  }

  syncNow(): void {
    if (this.#options.unsafeNoFsync !== true) reportingFailures(this.path, () => syncFileNow(this.#descriptor));
  }

  close(): void {
    reportingFailures(this.path, () => closeSync(this.#descriptor));
  }

  #onWritten(error: Error | null, count: number): void {
    this.#at += count;
    if (error !== null) this.#finish(failureOf(error, this.path));
    else if (this.#at < this.#length) {
      const left = this.#length - this.#at;
      write(this.#descriptor, this.#bytes, this.#at, left, this.#offset + this.#at, this.#wrote);
    } else if (this.#syncAfter) syncFileThen(this.#descriptor, this.#synced);
    else this.#synced(null);
  }

  #onSynced(error: Error | null): void {
    if (error === null) this.#options.observe?.(performance.now() - this.#startedMs, this.#length);
    this.#finish(failureOf(error, this.path));
  }

  #finish(failure: DiskFailure | undefined): void {
    if (failure === undefined) this.#sizeBytes = Math.max(this.#sizeBytes, this.#offset + this.#length);
    this.#isWriting = false;
    this.#done(failure);
  }
}

/** Reads into `into` until it is full or the file ends. Returns the number of bytes read. */
function fill(descriptor: number, into: Uint8Array, offset: number): number {
  let length = 0;
  while (length < into.length) {
    const read = readSync(descriptor, into, length, into.length - length, offset + length);
    if (read === 0) break;
    length += read;
  }
  return length;
}

function reportingFailures<T>(path: string, call: () => T): T {
  try {
    return withDescriptor(call);
  } catch (error) {
    throw failureOf(error, path) ?? error;
  }
}

function report(work: Promise<void>, path: string, done: Done): void {
  work.then(
    () => done(undefined),
    (error: unknown) => done(failureOf(error, path)),
  );
}

function failureOf(error: unknown, path: string): DiskFailure | undefined {
  if (error === null || error === undefined) return undefined;
  return new DiskFailure(codeOf(error), path, error instanceof Error ? error.message : String(error));
}
