/**
 * The work that compaction owes for what was written while it was unfinished.
 *
 * A compaction reads all stored revisions up to its target. If it reads `pace` bytes for each byte that is written, at
 * most `1 / pace` of the store's size is added before it finishes, however fast the clients write and however slow the
 * machine is. The pace rises with the number of unfinished requests. Writers are never held back.
 *
 * Work is counted in bytes and never in time, so a seed replays it.
 */

/** Visiting a revision or a key costs as much as reading this many bytes. */
export const rowBytes = 224;
const paceMin = 2;
const paceMax = 16;
/** A smaller debt waits for the next regular slice, so that light writes leave the pauses between batches alone. */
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

  /** A value of this length was written while so many requests for a compaction were unfinished. */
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
