/**
 * Paces a running compaction: every write adds to the work that the compaction must do without pausing.
 *
 * A compaction reads all stored revisions up to its target. If it reads `pace` bytes for each byte that is written, at
 * most `1 / pace` of the store's size is added before it finishes, however fast the clients write and however slow the
 * machine is. The pace rises with the number of unfinished requests. Writers are never throttled.
 *
 * Work is counted in bytes and never in time, so simulations are deterministic.
 */

/** Visiting a revision or a key costs as much as reading this many bytes. */
export const rowBytes = 224;
const paceMin = 2;
const paceMax = 16;
/** A smaller debt waits for the next regular slice, so that a light write load keeps the pauses between batches. */
const thresholdBatches = 16;

export class CompactionDebt {
  readonly #thresholdBytes: number;
  #bytes = 0;

  constructor(batchLimit: number) {
    this.#thresholdBytes = thresholdBatches * batchLimit * rowBytes;
  }

  get isDue(): boolean {
    return this.#bytes > this.#thresholdBytes;
  }

  /** Adds the debt for writing a value of `bytes` while `requests` compaction requests are unfinished. */
  recordWrite(bytes: number, requests: number): void {
    this.#bytes += Math.min(paceMax, paceMin * requests ** 2) * (bytes + rowBytes);
  }

  recordWork(bytes: number): void {
    this.#bytes = Math.max(0, this.#bytes - bytes);
  }

  clear(): void {
    this.#bytes = 0;
  }
}
