/** Postpones compression during a burst of writes, which needs the CPU and the disk more. The backlog is bounded. */

export const burstWindowMs = 1000;
const burstBytesPerMs = 4 << 10;
const postponedBytesMax = 1 << 30;
const freeShareMax = 1 / 8;

export class WriteBurst {
  #sinceMs = Number.NEGATIVE_INFINITY;
  #bytes = 0;
  #isActive = false;

  /** `plainBytes` is the size of all files that still wait for compression. */
  postpones(nowMs: number, plainBytes: number, freeBytes: () => number): boolean {
    const passedMs = nowMs - this.#sinceMs;
    if (passedMs >= burstWindowMs) {
      const isFast = plainBytes - this.#bytes >= burstBytesPerMs * passedMs;
      this.#isActive = isFast && plainBytes < Math.min(postponedBytesMax, freeShareMax * freeBytes());
      this.#sinceMs = nowMs;
      this.#bytes = plainBytes;
    }
    return this.#isActive;
  }
}
