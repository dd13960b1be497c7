/**
 * The storage engine's `Io` for one simulated process: files on a `SimDisk`, the machine's clock, and a worker whose
 * steps are queued with the disk calls.
 *
 * A process's death is not thrown, because the engine would catch it. Instead, later calls have no effect and never
 * complete, and the driver detects the death with `throwIfEnded`.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { Io, OpenFile, OpenMode, PathStats, VolumeStats } from '../../disk/io.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import { Violation } from '../checkers/checker.js';
import { type CodecMeter, type CodecWork, chargePromises } from '../checkers/codec-work.js';
import { type DiskCall, SimCrash, type SimDisk } from './disk.js';
import { SimDirectory, SimInode } from './inodes.js';

/** Thrown to the driver when a process has called `exit`. */
export class SimExit extends Error {
  override readonly name = 'SimExit';
}

export interface SimIoDeps {
  readonly disk: SimDisk;
  readonly random: Random;
  nowMs(): number;
  scaled(bytes: number): number;
  /** How long a blocking read of a file takes. */
  readMsOf?(path: string): number;
  /** Called for each call that reaches the disk. */
  onCall(call: DiskCall, isBlocking: boolean): void;
  /** Called for the codec's work on the main thread. `resumed` is called when that work continues after yielding. */
  onCodecWork?(work: CodecWork, bytes: number): void;
  resumed?(): void;
  /** Returns true to fail a call with EIO, in addition to the disk's own failures. */
  fails?(call: DiskCall): boolean;
  /** Called when there may be something new for the driver to do. */
  wake(): void;
}

/** Timers are checked once per heartbeat, so shorter ones are queued with the disk calls instead. */
const timerMsMin = 10;
/** The size that a volume reports, whatever its free space. */
const volumeBytes = 1 << 26;

export class SimIo implements Io {
  /** How many calls have failed because of an injected fault. */
  failures = 0;
  /** When a call has last failed, or has found the disk short of space. */
  failedAtMs = Number.NEGATIVE_INFINITY;
  /** The time that blocking calls have taken. The engine adapts its WAL writes and read-ahead to it. */
  blockedMs = 0;
  readonly #deps: SimIoDeps;
  readonly #disk: SimDisk;
  readonly #epoch: number;
  readonly #timers = new Set<{ readonly atMs: number; readonly call: () => void }>();
  #nextTimerMs = Number.POSITIVE_INFINITY;
  /** True while the worker runs, whose calls do not count as blocking the main thread. */
  #termination: { readonly cause: unknown } | undefined;

  constructor(deps: SimIoDeps) {
    this.#deps = deps;
    this.#disk = deps.disk;
    this.#epoch = deps.disk.epoch;
  }

  get hasEnded(): boolean {
    return this.#termination !== undefined || this.#disk.isOff || this.#disk.epoch !== this.#epoch;
  }

  throwIfEnded(): void {
    if (this.#termination !== undefined) throw this.#termination.cause;
    if (this.#disk.isOff) throw new SimCrash('the power is off');
  }

  /** Ends the process with an exception that nothing in it may catch. */
  readonly end = (cause: unknown): void => {
    if (!this.hasEnded) this.#termination = { cause };
    this.#deps.wake();
  };

  /** Meters codec work. Like `#count`, it ends the process on a violation, which the engine would otherwise catch. */
  readonly meter: CodecMeter = (work, bytes) => {
    try {
      if (!this.hasEnded) this.#deps.onCodecWork?.(work, bytes);
    } catch (cause) {
      this.end(cause);
    }
  };

  /** Wraps a callback for the engine: it wakes the driver afterwards, and an exception ends the process. */
  guard<Args extends unknown[]>(call: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.hasEnded) return;
      try {
        call(...args);
        this.#deps.wake();
      } catch (cause) {
        this.end(cause);
      }
    };
  }

  runTimers(): void {
    const nowMs = this.nowMs();
    if (nowMs < this.#nextTimerMs) return;
    chargePromises(this.meter);
    for (const timer of [...this.#timers]) if (timer.atMs <= nowMs && this.#timers.delete(timer)) timer.call();
    this.#nextTimerMs = Math.min(...[...this.#timers].map(({ atMs }) => atMs));
  }

  /** Makes a blocking call. Returns false if it must have no effect. */
  startBlocking(call: DiskCall): boolean {
    const failure = this.#count(call, true);
    if (call.kind === 'read') this.blockedMs += this.#deps.readMsOf?.(call.path) ?? 0;
    if (failure !== undefined) throw failure;
    return !this.hasEnded && !this.#disk.ignores(call);
  }

  /** Makes a call that completes in a later turn. */
  later<T>(call: DiskCall, fn: () => T, done: (failure: Error | null, result?: T) => void): void {
    const failure = this.#count(call, false);
    this.#queue(() => {
      let result: T | undefined;
      try {
        if (failure !== undefined) throw failure;
        if (!this.#disk.ignores(call)) result = fn();
      } catch (cause) {
        if (!(cause instanceof Error && 'code' in cause)) throw cause;
        return done(cause instanceof DiskFailure ? systemError(cause.code, call) : cause);
      }
      done(null, result);
    });
  }

  promise<T>(call: DiskCall, fn: () => T): Promise<T> {
    return new Promise((resolve, reject) =>
      this.later(call, fn, (failure, result) => (failure ? reject(failure) : resolve(result as T))),
    );
  }

  #runBlocking(call: DiskCall, fn: () => void): void {
    if (this.startBlocking(call)) fn();
  }

  #count(call: DiskCall, isBlocking: boolean): Error | undefined {
    if (this.hasEnded) return undefined;
    try {
      this.#deps.onCall(call, isBlocking);
      const code = this.#disk.count(call)?.code ?? (this.#deps.fails?.(call) ? 'EIO' : undefined);
      if (code === undefined) return undefined;
      return this.#failure(code, call);
    } catch (cause) {
      this.end(cause);
      return undefined;
    }
  }

  #queue(fn: () => void): void {
    if (this.hasEnded) return;
    this.#disk.enqueue(() => {
      chargePromises(this.meter);
      fn();
    });
    this.#deps.wake();
  }

  /** Throws if the disk has no space for the file to reach this size. */
  allocate(inode: SimInode, end: number, path: string): void {
    if (end - inode.allocatedBytes <= 0 || end - inode.allocatedBytes <= this.#disk.freeBytes) return;
    throw this.#failure('ENOSPC', { kind: 'write', path });
  }

  #failure(code: string, call: DiskCall): Error {
    this.failures++;
    this.failedAtMs = this.#deps.nowMs();
    return systemError(code, call);
  }

  openNow(path: string, mode: OpenMode): OpenFile {
    return this.startBlocking({ kind: 'open', path }) ? this.#open(path, mode) : this.#openDetached(path, mode);
  }

  open(path: string, mode: OpenMode): Promise<OpenFile> {
    return this.promise({ kind: 'open', path }, () => this.#open(path, mode));
  }

  #open(path: string, mode: OpenMode): OpenFile {
    const creates = mode === 'create' || mode === 'replace' || mode === 'writeThrough';
    const inode = this.#disk.tree.file(path, creates);
    if (mode === 'replace' && inode.now.length > 0) inode.truncate(0);
    return new SimOpenFile(this, inode, path, mode === 'writeThrough');
  }

  #openDetached(path: string, mode: OpenMode): OpenFile {
    const node = this.#disk.tree.find(path);
    return new SimOpenFile(this, node instanceof SimInode ? node : new SimInode(), path, mode === 'writeThrough');
  }

  exists(path: string): boolean {
    return this.#disk.tree.find(path) !== undefined;
  }

  statNow(path: string): PathStats | undefined {
    const node = this.#disk.tree.find(path);
    if (node instanceof SimDirectory) return { isFolder: true, sizeBytes: 0, allocatedBytes: 0, device: 1 };
    return node && { isFolder: false, sizeBytes: node.now.length, allocatedBytes: node.allocatedBytes, device: 1 };
  }

  linkTargetOf(): undefined {}

  listNow(path: string): string[] {
    return this.startBlocking({ kind: 'list', path }) ? this.#disk.tree.names(path) : [];
  }

  list(path: string): Promise<string[]> {
    return this.promise({ kind: 'list', path }, () => this.#disk.tree.names(path));
  }

  makeFolderNow(path: string): void {
    if (this.exists(path)) throw systemError('EEXIST', { kind: 'mkdir', path });
    this.#runBlocking({ kind: 'mkdir', path }, () => this.#disk.tree.add(path, new SimDirectory()));
  }

  removeNow(path: string): void {
    if (this.exists(path)) this.#runBlocking({ kind: 'remove', path }, () => this.#disk.tree.remove(path));
  }

  remove(path: string): Promise<void> {
    return this.promise({ kind: 'remove', path }, () => this.#disk.tree.remove(path));
  }

  renameNow(from: string, to: string): void {
    this.#runBlocking({ kind: 'rename', path: from }, () => this.#disk.tree.rename(from, to));
  }

  rename(from: string, to: string): Promise<void> {
    return this.promise({ kind: 'rename', path: from }, () => this.#disk.tree.rename(from, to));
  }

  link(from: string, to: string): Promise<void> {
    const { tree } = this.#disk;
    return this.promise({ kind: 'link', path: from }, () => tree.add(to, tree.file(from, false)));
  }

  copy(from: string, to: string): Promise<void> {
    const { tree } = this.#disk;
    return this.promise({ kind: 'copy', path: from }, () => {
      const [{ now }, copy] = [tree.file(from, false), tree.file(to, true)];
      copy.truncate(0);
      this.allocate(copy, now.length, to);
      copy.finishWrite(copy.beginWrite(now.bytes.subarray(0, now.length), 0), false);
    });
  }

  syncFolderNow(path: string): void {
    this.#runBlocking({ kind: 'syncDirectory', path }, () => this.#disk.tree.directory(path).sync());
  }

  /** Syncs only the directory changes that were made before this call. */
  async syncFolder(path: string): Promise<void> {
    if (this.hasEnded) return new Promise(() => {});
    const directory = this.#disk.tree.directory(path);
    const covered = [...directory.changes];
    await this.promise({ kind: 'syncDirectory', path }, () => directory.sync(covered));
  }

  preventReflinks(): void {}

  volumeNow(): VolumeStats {
    const bavail = Math.min(this.#disk.freeBytes, volumeBytes);
    if (bavail < volumeBytes) this.failedAtMs = this.#deps.nowMs();
    return { type: 0, bsize: 1, blocks: volumeBytes, bavail, files: 0, ffree: 0 };
  }

  touch(): Promise<void> {
    return this.nextTurn();
  }

  nowMs(): number {
    return this.#deps.nowMs() + this.blockedMs;
  }

  wallMs(): number {
    return Math.floor(this.nowMs());
  }

  idleMs(): number {
    return 0;
  }

  after(ms: number, call: () => void): () => void {
    const timer = { atMs: this.nowMs() + ms, call };
    this.#timers.add(timer);
    this.#nextTimerMs = Math.min(this.#nextTimerMs, timer.atMs);
    if (ms < timerMsMin) this.#queue(() => this.#timers.delete(timer) && call());
    return () => this.#timers.delete(timer);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  nextTurn(): Promise<void> {
    return new Promise((resolve) =>
      this.#queue(() => {
        this.#deps.resumed?.();
        resolve();
      }),
    );
  }

  soon(call: () => void): void {
    if (this.hasEnded) return;
    this.#disk.defer(call);
    this.#deps.wake();
  }

  random(below: number): number {
    return this.#deps.random.below(Math.min(below, 2 ** 31));
  }

  exit(code: number): void {
    this.end(new SimExit(`exit code ${code}`));
  }

  readonly scaled = (bytes: number): number => this.#deps.scaled(bytes);
}

class SimOpenFile implements OpenFile {
  #isOpen = true;

  constructor(
    private readonly io: SimIo,
    private readonly inode: SimInode,
    private readonly path: string,
    private readonly writesThrough: boolean,
  ) {}

  /** Reports use after close, because a real descriptor could already belong to another file. */
  #checkOpen(): void {
    if (!this.#isOpen) this.io.end(new Violation(`${this.path} is used after it was closed`));
  }

  #call(kind: string, bytes = 0): DiskCall {
    this.#checkOpen();
    return { kind, path: this.path, bytes };
  }

  sizeNow(): number {
    this.#checkOpen();
    return this.inode.now.length;
  }

  readNow(into: Bytes, at: number, length: number, offset: number): number {
    this.io.startBlocking(this.#call('read', length));
    return this.inode.now.read(into.subarray(at, at + length), offset);
  }

  read(into: Bytes, offset: number): Promise<number> {
    const call = this.#call('read', into.length);
    return this.io.promise(call, () => {
      if (!this.#isOpen) throw systemError('EBADF', call);
      return this.inode.now.read(into, offset);
    });
  }

  prefetch(_offset: number, length: number): Promise<void> {
    return this.io.promise({ ...this.#call('read', length), isPrefetch: true }, () => this.#checkOpen());
  }

  writeNow(bytes: Bytes, offset: number): void {
    if (this.io.hasEnded) return;
    this.io.allocate(this.inode, offset + bytes.length, this.path);
    if (this.writesThrough) this.io.blockedMs += this.io.random(4);
    // Copy the buffer, because a process that crashes in this call still runs briefly and may reuse it.
    const write = this.inode.beginWrite(new Uint8Array(bytes), offset);
    try {
      if (this.io.startBlocking(this.#call('write', bytes.length))) this.inode.finishWrite(write, this.writesThrough);
    } catch (cause) {
      this.inode.cancelWrite(write);
      throw cause;
    }
  }

  write(bytes: Bytes, offset: number, done: (failure: Error | null) => void): void {
    if (this.io.hasEnded) return;
    const write = this.inode.beginWrite(bytes, offset);
    const finish = () => {
      this.#checkOpen();
      this.io.allocate(this.inode, offset + bytes.length, this.path);
      this.inode.finishWrite(write, this.writesThrough);
    };
    this.io.later(
      { ...this.#call('write', bytes.length), head: offset === 0 ? bytes : undefined },
      finish,
      (failure) => {
        if (failure !== null) this.inode.cancelWrite(write);
        done(failure);
      },
    );
  }

  truncateNow(sizeBytes: number): void {
    if (this.io.startBlocking(this.#call('truncate'))) this.inode.truncate(sizeBytes);
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.io.promise(this.#call('truncate'), () => {
      this.#checkOpen();
      this.inode.truncate(sizeBytes);
    });
  }

  syncNow(): void {
    if (this.io.startBlocking(this.#call('sync'))) this.inode.sync();
  }

  /** As on Linux, the writes of a failed sync stay readable, but no later sync makes them durable. */
  async sync(): Promise<void> {
    const covered = this.inode.completed;
    try {
      await this.io.promise(this.#call('sync'), () => {
        this.#checkOpen();
        this.inode.sync(covered);
      });
    } catch (cause) {
      this.inode.forget(covered);
      throw cause;
    }
  }

  tryLock(): boolean {
    return true;
  }

  closeNow(): void {
    this.#checkOpen();
    this.#isOpen = false;
  }

  close(): Promise<void> {
    this.closeNow();
    return this.io.nextTurn();
  }
}

/** An error as Node reports it. */
function systemError(code: string, { kind }: DiskCall): Error {
  const syscall = kind === 'sync' ? 'fdatasync' : kind;
  const text = code === 'ENOSPC' ? 'no space left on device' : 'simulated';
  return Object.assign(new Error(`${code}: ${text}, ${syscall}`), { code, syscall });
}
