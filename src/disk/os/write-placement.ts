/**
 * Decides whether a write to the log blocks the main thread or goes to the thread pool.
 *
 * A write in the pool costs two thread switches. They take microseconds on a machine with a free core, and milliseconds
 * on a busy one. So a write blocks if it is short and the disk is quick, or if the main thread would otherwise sit idle
 * for much longer than the write takes.
 */

/** The size limit of a short write. Larger writes carry many requests, which amortizes the thread switches. */
const shortBytesMax = 2048;
const blockingBytesMax = 256 << 10;
/** The write latency above which the disk counts as slow, unless the machine is busy. */
const fastWriteMs = 1;
/** A blocking write that takes longer than this always counts as slow. */
const blockingMsMax = 10;
/** Caps the backoff: the number of writes sent to the pool after a slow blocking write, which doubles each time. */
const backoffWritesMax = 256;
/** This many writes after a long one also go to the pool, because a long write implies many active clients. */
const pooledWritesAfterLong = 3;
/** On a busy machine, one in this many writes goes to the pool, to check whether it is still busy. */
const sampleEvery = 16;
const sampleWeight = 1 / 8;

export class WritePlacement {
  /** Moving averages: how long the main thread is idle during a write in the pool, and how long a blocking one takes. */
  #idleMs = 0;
  #blockedMs = 0;
  /** The pooled writes left before the next blocking write, and the value that this countdown started from. */
  #pooledWritesLeft = 1;
  #backoffWrites = 1;
  #sinceSample = 0;

  /** Whether pooled writes are slow, due to a busy machine or a slow disk. Only a blocking write can tell which. */
  get #isPoolSlow(): boolean {
    return this.#idleMs > fastWriteMs && this.#idleMs < 2 * blockingMsMax;
  }

  shouldBlock(length: number): boolean {
    if (length > (this.#isPoolSlow ? blockingBytesMax : shortBytesMax)) {
      this.#pooledWritesLeft = Math.max(this.#pooledWritesLeft, pooledWritesAfterLong);
      return false;
    }
    if (this.#isPoolSlow && ++this.#sinceSample >= sampleEvery) return false;
    return this.#pooledWritesLeft-- <= 0;
  }

  /** Records a completed pool write, during which the main thread was idle for `idleMs`. */
  recordPooled(idleMs: number): void {
    this.#sinceSample = 0;
    this.#idleMs += (idleMs - this.#idleMs) * sampleWeight;
  }

  recordBlocked(tookMs: number): void {
    this.#blockedMs = this.#blockedMs === 0 ? tookMs : this.#blockedMs + (tookMs - this.#blockedMs) * sampleWeight;
    const beatsPool = this.#isPoolSlow && tookMs <= blockingMsMax && 1.3 * this.#blockedMs < this.#idleMs;
    const isSlow = tookMs > fastWriteMs && !beatsPool;
    this.#backoffWrites = isSlow ? Math.min(this.#backoffWrites * 2, backoffWritesMax) : 1;
    this.#pooledWritesLeft = isSlow ? this.#backoffWrites : 0;
  }
}
