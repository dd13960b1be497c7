/**
 * A disk in memory that loses data as a real one does (`inodes.ts`), fails, and fills up. The core's file code can use it
 * directly, and the storage engine uses it through `io.ts`.
 *
 * Nothing here waits: asynchronous calls are queued, and each `turn()` completes one of them, chosen by the seed.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { Random } from '../../base/random.js';
import type { Disk, DiskFailure, DiskFile, Done } from '../../formats/wal/disk.js';
import { type CrashMode, FileTree, SimDirectory, SimInode } from './inodes.js';

export type { CrashMode };

/** Thrown by the call during which the power fails, and by all later calls of the same process. */
export class SimCrash extends Error {
  override readonly name = 'SimCrash';
}

/** Describes a disk operation that is about to run. */
export interface DiskCall {
  readonly kind: string;
  readonly path: string;
  readonly bytes?: number;
  /** The data of a write to the start of a file. */
  readonly head?: Bytes | undefined;
  /** A read that only fills the page cache. */
  readonly isPrefetch?: boolean;
}

export class SimDisk implements Disk {
  readonly tree = new FileTree();
  /** The number of calls so far. The power may fail at each of them. */
  calls = 0;
  /** The number of the call at which the power fails, counted as in `calls`. */
  crashAtCall = Number.POSITIVE_INFINITY;
  /** Called before each call. If it returns a failure, the call fails with it. */
  fails: (call: DiskCall) => DiskFailure | undefined = () => undefined;
  onCall: (call: DiskCall) => void = () => {};
  /** If it returns true, the storage engine's call succeeds without any effect. Used to plant bugs. */
  ignores: (call: DiskCall) => boolean = () => false;
  /** The disk's capacity, minus the space that other programs use. */
  capacityBytes = Number.POSITIVE_INFINITY;
  /** Incremented with every crash, which invalidates the file handles of the dead process. */
  epoch = 0;
  /** Whether the power has failed during a call, and `crash` has not run yet. */
  isOff = false;

  readonly #random: Random;
  #queue: (() => void)[] = [];
  #deferred: (() => void)[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  get idle(): boolean {
    return this.#queue.length === 0 && this.#deferred.length === 0;
  }

  get usedBytes(): number {
    let bytes = 0;
    for (const node of this.tree.nodes(false)) if (node instanceof SimInode) bytes += node.allocatedBytes;
    return bytes;
  }

  get freeBytes(): number {
    return Number.isFinite(this.capacityBytes) ? Math.max(0, this.capacityBytes - this.usedBytes) : this.capacityBytes;
  }

  /** Completes one of the calls in progress. Returns false if there is none. */
  turn(): boolean {
    if (this.runSoon()) return true;
    if (this.#queue.length === 0) return false;
    const [complete] = this.#queue.splice(this.#random.below(this.#queue.length), 1);
    complete?.();
    return true;
  }

  /** Runs one callback registered with `defer`. Returns false if there is none. */
  runSoon(): boolean {
    const soon = this.#deferred.shift();
    soon?.();
    return soon !== undefined;
  }

  /**
   * Ends the process while the power stays on. Everything written stays, and a random part of the writes in progress is
   * applied.
   */
  kill(): void {
    if (this.isOff) return this.crash();
    this.#endEpoch();
    for (const node of this.tree.nodes(true)) if (node instanceof SimInode) node.kill(this.#random);
  }

  /** Simulates a power failure. A new process can use the disk at once. */
  crash(mode: CrashMode = 'tear'): void {
    this.#endEpoch();
    for (const node of this.tree.nodes(true)) node.crash(this.#random, mode);
  }

  #endEpoch(): void {
    this.epoch++;
    this.#queue = [];
    this.#deferred = [];
    this.isOff = false;
    this.crashAtCall = Number.POSITIVE_INFINITY;
  }

  /** Copies everything as it is now. Returns a function that restores the copy. */
  snapshot(): () => void {
    const root = this.tree.root.copy();
    return () => {
      this.tree.root = root;
    };
  }

  /** Returns the file's current content without counting a call, or undefined if it does not exist. */
  peek(path: string): Bytes | undefined {
    const node = this.tree.find(path);
    return node instanceof SimInode ? node.now.bytes.slice(0, node.now.length) : undefined;
  }

  /** Like `list`, but without counting a call. */
  peekNames(path: string): string[] {
    return this.tree.find(path) instanceof SimDirectory ? this.tree.names(path) : [];
  }

  /** Changes a byte of a stored file, as a failing disk does. */
  corrupt(path: string, offset: number, mask: number): void {
    const node = this.tree.find(path);
    check(node instanceof SimInode && offset < node.now.length, 'the byte exists');
    for (const content of [node.now, node.durable])
      if (offset < content.length) content.bytes[offset] = (content.bytes[offset] as number) ^ mask;
  }

  list(directory: string): string[] | undefined {
    this.countNow('list', directory);
    return this.tree.find(directory) instanceof SimDirectory ? this.tree.names(directory) : undefined;
  }

  read(path: string): { readonly bytes: Bytes; readonly length: number } {
    this.countNow('read', path);
    const { now } = this.tree.file(path, false);
    return { bytes: now.bytes.slice(0, now.length), length: now.length };
  }

  makeDirectoryNow(path: string): void {
    this.countNow('makeDirectory', path);
    let at = '';
    for (const name of path.split('/')) {
      at += `/${name}`;
      if (this.tree.find(at) === undefined) this.tree.add(at, new SimDirectory());
    }
  }

  open(path: string): DiskFile {
    this.countNow('open', path);
    return new SimFile(this, this.tree.file(path, true), path);
  }

  renameNow(from: string, to: string): void {
    this.countNow('rename', from);
    this.tree.rename(from, to);
  }

  removeNow(path: string): void {
    this.countNow('remove', path);
    this.tree.remove(path);
  }

  syncDirectoryNow(path: string): void {
    this.countNow('syncDirectory', path);
    this.tree.directory(path).sync();
  }

  rename(from: string, to: string, done: Done): void {
    this.later('rename', from, done, () => this.tree.rename(from, to));
  }

  remove(path: string, done: Done): void {
    this.later('remove', path, done, () => this.tree.remove(path));
  }

  syncDirectory(path: string, done: Done): void {
    this.later('syncDirectory', path, done, () => this.tree.directory(path).sync());
  }

  defer(call: () => void): void {
    this.#deferred.push(call);
  }

  /** Counts a synchronous call. Throws if the power fails during it, or if it has to fail. */
  countNow(kind: string, path: string, epoch = this.epoch): void {
    if (epoch !== this.epoch) throw new SimCrash('a file of a process that is gone');
    const failure = this.count({ kind, path });
    if (failure !== undefined) throw failure;
  }

  /** Queues `fn`, followed by `done` in the same turn. */
  later(kind: string, path: string, done: Done, fn: () => void): void {
    const failure = this.count({ kind, path });
    this.enqueue(() => {
      if (failure === undefined) fn();
      done(failure);
    });
  }

  enqueue(fn: () => void): void {
    this.#queue.push(fn);
  }

  /** Counts a call, and returns its failure if it has to fail. Throws if the power fails. */
  count(call: DiskCall): DiskFailure | undefined {
    if (this.isOff) throw new SimCrash('the power is off');
    if (++this.calls >= this.crashAtCall) {
      this.isOff = true;
      throw new SimCrash(`power failed at call ${this.calls}, ${call.kind} ${call.path}`);
    }
    this.onCall(call);
    return this.fails(call);
  }
}

class SimFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly #inode: SimInode;
  readonly #epoch: number;

  constructor(
    disk: SimDisk,
    inode: SimInode,
    readonly path: string,
  ) {
    this.#disk = disk;
    this.#inode = inode;
    this.#epoch = disk.epoch;
  }

  get sizeBytes(): number {
    return this.#inode.now.length;
  }

  write(bytes: Bytes, length: number, offset: number, done: Done): void {
    this.#checkEpoch();
    const write = this.#inode.beginWrite(bytes.slice(0, length), offset);
    this.#disk.later('write', this.path, done, () => this.#inode.finishWrite(write, true));
  }

  truncate(sizeBytes: number, done: Done): void {
    this.#checkEpoch();
    this.#disk.later('truncate', this.path, done, () => this.#inode.truncate(sizeBytes));
  }

  writeNow(bytes: Bytes, length: number, offset: number): void {
    this.#checkEpoch();
    const write = this.#inode.beginWrite(bytes.slice(0, length), offset);
    this.#disk.countNow('write', this.path);
    this.#inode.finishWrite(write, true);
  }

  truncateNow(sizeBytes: number): void {
    this.#disk.countNow('truncate', this.path, this.#epoch);
    this.#inode.truncate(sizeBytes);
  }

  syncNow(): void {
    this.#disk.countNow('sync', this.path, this.#epoch);
    this.#inode.sync();
  }

  close(): void {}

  #checkEpoch(): void {
    if (this.#epoch !== this.#disk.epoch) throw new SimCrash('a file of a process that is gone');
  }
}
