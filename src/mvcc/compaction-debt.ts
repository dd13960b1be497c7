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
export const rowCostBytes = 224;
const paceMin = 2;
const paceMax = 16;
/** The debt, in batches, above which compaction stops pausing. Under a light write load it pauses as usual. */
const thresholdBatches = 16;

export class CompactionDebt {
  readonly #thresholdBytes: number;
  #bytes = 0;

  constructor(batchLimit: number) {
    this.#thresholdBytes = thresholdBatches * batchLimit * rowCostBytes;
  }

  get isDue(): boolean {
    return this.#bytes > this.#thresholdBytes;
  }

  /** Adds the debt for writing a value of `bytes` while `requests` compaction requests are unfinished. */
  recordWrite(bytes: number, requests: number): void {
    this.#bytes += Math.min(paceMax, paceMin * requests ** 2) * (bytes + rowCostBytes);
  }

  recordWork(bytes: number): void {
    this.#bytes = Math.max(0, this.#bytes - bytes);
  }

  clear(): void {
    this.#bytes = 0;
  }
}
