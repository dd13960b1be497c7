/**
 * Loads value files into the page cache in the background, when reads of the main thread keep waiting for the disk.
 * Ranges read in key order and files are in revision order, so the kernel sees random reads and rarely reads ahead.
 *
 * Rules:
 * - One read is in flight at most, so the WAL always has a free I/O thread.
 * - Prefetching may block the main thread's reads. So it runs no longer than those reads have already waited, plus a
 *   quarter of a second and one chunk.
 * - Prefetching continues only while the main thread still waits, and while all files fit in the page cache.
 * - Prefetching is best effort. Errors are ignored, and surface when the bytes are really read.
 */
import type { Bytes } from '../../base/bytes.js';
import { type Io, withFile } from '../io.js';
import type { ValueFile } from './value-file.js';

/** A read slower than this is a cache miss. A hit takes a few microseconds, and copies several GB a second. */
const cachedMsMax = (bytes: number) => 0.04 + bytes / 1e6;
/** The window in which cache misses are counted. Several are required, because a preempted read looks like a miss. */
const sample = { waitsMin: 16, readsMax: 256, msMax: 1000 };
/**
 * The size of one prefetch, which cannot be canceled. It does not grow after fast reads, because those may have been
 * cache hits. On a slow disk, the next large prefetch would then block the main thread's reads for seconds.
 */
const chunkBytes = 2 << 20;
/**
 * The time budget for prefetching, which grows with the time that the main thread waits. On a slow disk, its reads
 * queue behind the prefetches, and those waits would keep prefetching going. So a wait adds to the budget only while
 * nothing is being prefetched, and only up to `msMaxPerWait`.
 */
const credit = { msMin: 50, msMax: 250, msMaxPerWait: 1 };
/** Value files may take this share of the page cache. The rest is left for the log, and for copies of files. */
const pageCacheShare = 0.75;
/** A file is not reloaded sooner than this, because such a quick eviction means that the page cache is contended. */
const reloadIntervalMsMin = 60_000;

export type CachedFile = Pick<ValueFile, 'path' | 'file' | 'writtenBytes'>;

export class ReadAhead {
  readonly #queue = new Set<CachedFile>();
  /** The offset at which to resume each partly loaded file. */
  readonly #offsets = new WeakMap<CachedFile, number>();
  readonly #lastLoadMs = new WeakMap<CachedFile, number>();
  #sampleStartMs = 0;
  #reads = 0;
  #waits = 0;
  #lastWaitMs = 0;
  #creditMs = credit.msMax;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(
    private readonly io: Io,
    private readonly files: { readonly all: readonly CachedFile[] },
    private readonly pageCacheBytes: () => number,
  ) {}

  /** Like `OpenFile.readNow`, and notes whether it had to wait. */
  readNow(source: CachedFile, into: Bytes, at: number, length: number, offset: number): number {
    const startedMs = this.io.nowMs();
    const bytes = source.file.readNow(into, at, length, offset);
    this.#observe(source, bytes, startedMs);
    return bytes;
  }

  /** Records how long a read took, and queues its file for prefetching if reads keep missing the page cache. */
  #observe(file: CachedFile, bytes: number, startedMs: number): void {
    const nowMs = this.io.nowMs();
    if (++this.#reads > sample.readsMax || nowMs - this.#sampleStartMs > sample.msMax) {
      this.#sampleStartMs = nowMs;
      this.#reads = 1;
      this.#waits = 0;
    }
    if (nowMs - startedMs <= cachedMsMax(bytes) || ++this.#waits < sample.waitsMin) return;
    this.#lastWaitMs = nowMs;
    if (this.#running === undefined) {
      this.#creditMs = Math.min(this.#creditMs + Math.min(nowMs - startedMs, credit.msMaxPerWait), credit.msMax);
      if (this.#creditMs < credit.msMin) return;
    }
    if (nowMs - (this.#lastLoadMs.get(file) ?? Number.NEGATIVE_INFINITY) < reloadIntervalMsMin) return;
    this.#queue.add(file);
    this.#running ??= this.#run();
  }

  /** Stops prefetching. Resolves once its file is closed, because Windows cannot move a folder with open files. */
  stop(): Promise<void> | undefined {
    this.#isStopped = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    for (const file of this.#queue) {
      if (await this.#load(file).catch(() => true)) {
        this.#offsets.delete(file);
        this.#lastLoadMs.set(file, this.io.nowMs());
      }
      if (!this.#mayContinue()) break;
    }
    this.#queue.clear();
    this.#running = undefined;
  }

  /**
   * Prefetches a file. Resolves to false if it had to pause before the end. Opens its own descriptor, because the store
   * may close or delete the file meanwhile.
   */
  async #load(file: CachedFile): Promise<boolean> {
    if (!this.#mayRead(file)) return true;
    return withFile(this.io, file.path, 'read', async (opened) => {
      for (let at = this.#offsets.get(file) ?? 0, end = file.writtenBytes; at < end && this.#mayRead(file);) {
        if (!this.#mayContinue()) return false;
        const [startedMs, length] = [this.io.nowMs(), Math.min(chunkBytes, end - at)];
        await opened.prefetch(at, length);
        at += length;
        this.#offsets.set(file, at);
        this.#creditMs -= this.io.nowMs() - startedMs;
      }
      return true;
    });
  }

  #mayContinue(): boolean {
    return this.#creditMs > 0 && this.io.nowMs() - this.#lastWaitMs <= sample.msMax;
  }

  #mayRead(file: CachedFile): boolean {
    const { all } = this.files;
    if (this.#isStopped || !all.includes(file)) return false;
    return all.reduce((bytes, { writtenBytes }) => bytes + writtenBytes, 0) <= pageCacheShare * this.pageCacheBytes();
  }
}
