/**
 * Decides which full value files are not compressed yet, because compactions may soon drop most of their rows.
 *
 * Rule: a file is deferred for at most 15 minutes after it became full, and only while clients keep writing. Together,
 * the deferred files take at most an eighth of the surplus disk space, and the size of 64 files. They push no other
 * file out of the page cache, and are no debt.
 */

/** Kubernetes drops a revision five to ten minutes after the next one was written. */
export const deferralMsMax = 15 * 60_000;
/** Even an idle Kubernetes cluster writes more often, because its controllers renew their leases every 2 s. */
export const writePauseMsMax = 5000;
const surplusShareMax = 1 / 8;
/** This bounds the work after a restart, and what deferred files add to a snapshot for a peer. */
const filesMax = 64;

export interface DeferralFacts {
  readonly nowMs: number;
  readonly lastWriteMs: number;
  readonly fileBytes: number;
  /** The disk space that nothing else needs. It is 0 if the disk or the quota is short. */
  readonly surplusBytes: number;
  /** What the other value files leave of the page cache. */
  readonly cacheBytes: number;
}

export class Deferral<File extends { readonly length: number }> {
  /** The size of the deferred files. */
  bytes = 0;
  readonly #deadlines = new WeakMap<File, number>();
  readonly #deferred = new Set<File>();

  has(file: File): boolean {
    return this.#deferred.has(file);
  }

  /**
   * Chooses among the full files that await compression, which are given oldest first. If not all fit, it keeps the
   * oldest. Otherwise each file would be pushed out, and compressed, shortly before its rows are dropped.
   */
  update(files: readonly File[], { nowMs, lastWriteMs, fileBytes, surplusBytes, cacheBytes }: DeferralFacts): void {
    const isPaused = nowMs - lastWriteMs >= writePauseMsMax;
    const bytesMax = isPaused ? 0 : Math.min(surplusShareMax * surplusBytes, filesMax * fileBytes, cacheBytes);
    this.#deferred.clear();
    this.bytes = 0;
    for (const file of files) {
      const deadlineMs = this.#deadlines.get(file) ?? nowMs + deferralMsMax;
      this.#deadlines.set(file, deadlineMs);
      if (nowMs >= deadlineMs || this.bytes + file.length > bytesMax) continue;
      this.#deferred.add(file);
      this.bytes += file.length;
    }
  }

  /** These files are not deferred from the next `update` on. */
  expire(files: Iterable<File>): void {
    for (const file of files) this.#deadlines.set(file, Number.NEGATIVE_INFINITY);
  }

  /** A copy gets the earliest deadline of its sources, so that copying never extends the time. */
  inherit(copy: File, sources: readonly File[]): void {
    const deadlines = sources.map((file) => this.#deadlines.get(file) ?? Number.NEGATIVE_INFINITY);
    this.#deadlines.set(copy, Math.min(...deadlines));
  }
}
