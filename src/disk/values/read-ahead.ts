/**
 * Loads value files into the page cache in the background, when reads of the main thread keep waiting for the disk. A list
 * goes by key and the files by revision, so the kernel sees random reads and does little of this itself.
 *
 * Rules:
 * - One read is in flight at most, so the log finds a free thread.
 * - Reading goes on only while the main thread still waits, and while all files fit in the page cache.
 * - Nothing depends on the result. A failure is left for the reader that needs those bytes.
 */
import type { Bytes } from '../../base/bytes.js';
import { type Io, withFile } from '../io.js';
import type { ValueFile } from './value-file.js';

/** A read from the page cache takes a few microseconds, and copies several gigabytes a second. */
const cachedMsMax = (bytes: number) => 0.04 + bytes / 1e6;
/** A preempted read looks like a wait, so it takes several among the reads of one sample. */
const sample = { waitsMin: 16, readsMax: 256, msMax: 1000 };
/** A read can only start between two turns, and each turn of a cold list waits many times. */
const readBytes = 16 << 20;
/** If a file is cold again sooner than this, others are competing for the page cache. */
const repeatMsMin = 60_000;

export type CachedFile = Pick<ValueFile, 'path' | 'file' | 'writtenBytes'>;

export class ReadAhead {
  readonly #queue = new Set<CachedFile>();
  readonly #triedMs = new WeakMap<CachedFile, number>();
  #sampleMs = 0;
  #reads = 0;
  #waits = 0;
  #waitedMs = 0;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(
    private readonly io: Io,
    private readonly files: { readonly all: readonly CachedFile[] },
    private readonly pageCacheBytes: () => number,
  ) {}

  /** Like `OpenFile.readNow`, and notes whether it had to wait. */
  readNow(source: CachedFile, into: Bytes, at: number, length: number, offset: number): number {
    const beganMs = this.io.nowMs();
    const bytes = source.file.readNow(into, at, length, offset);
    this.#observe(source, bytes, beganMs);
    return bytes;
  }

  #observe(file: CachedFile, bytes: number, beganMs: number): void {
    const nowMs = this.io.nowMs();
    if (++this.#reads > sample.readsMax || nowMs - this.#sampleMs > sample.msMax) {
      this.#sampleMs = nowMs;
      this.#reads = 1;
      this.#waits = 0;
    }
    if (nowMs - beganMs <= cachedMsMax(bytes) || ++this.#waits < sample.waitsMin) return;
    this.#waitedMs = nowMs;
    if (nowMs - (this.#triedMs.get(file) ?? Number.NEGATIVE_INFINITY) < repeatMsMin) return;
    this.#queue.add(file);
    this.#running ??= this.#run();
  }

  /** Resolves once no file is open, because Windows cannot move a folder with open files. */
  stop(): Promise<void> | undefined {
    this.#isStopped = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    for (const file of this.#queue) {
      await this.#load(file).catch(() => {});
      this.#queue.delete(file);
    }
    this.#running = undefined;
  }

  /** Uses a descriptor of its own, because the store may close or delete the file meanwhile. */
  async #load(file: CachedFile): Promise<void> {
    const { io } = this;
    if (io.nowMs() - this.#waitedMs > sample.msMax) return;
    this.#triedMs.set(file, io.nowMs());
    if (!this.#mayRead(file)) return;
    await withFile(io, file.path, 'read', async (opened) => {
      const end = file.writtenBytes;
      for (let at = 0; at < end && this.#mayRead(file); at += readBytes)
        await opened.prefetch(at, Math.min(readBytes, end - at));
    });
  }

  #mayRead(file: CachedFile): boolean {
    const { all } = this.files;
    if (this.#isStopped || !all.includes(file)) return false;
    // The rest is left for the log, and for copies of files.
    return all.reduce((bytes, { writtenBytes }) => bytes + writtenBytes, 0) <= 0.75 * this.pageCacheBytes();
  }
}
