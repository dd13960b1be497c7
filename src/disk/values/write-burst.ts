/** Postpones compression during a burst of writes, which needs the CPU, and whose values may soon be compacted. The backlog is bounded. */

export const burstWindowMs = 1000;
const burstBytesPerMs = 1 << 10;
const postponedBytesMax = 1 << 30;
const freeShareMax = 1 / 8;

export class WriteBurst {
  #sinceMs = Number.NEGATIVE_INFINITY;
  #position = 0;
  #isActive = false;

  /** `position` grows with each byte that is appended. `plainBytes` is the size of all files that wait for compression. */
  postpones(nowMs: number, position: number, plainBytes: number, freeBytes: () => number): boolean {
    const passedMs = nowMs - this.#sinceMs;
    if (passedMs >= burstWindowMs) {
      const isFast = position - this.#position >= burstBytesPerMs * passedMs;
      this.#isActive = isFast && plainBytes < Math.min(postponedBytesMax, freeShareMax * freeBytes());
      this.#sinceMs = nowMs;
      this.#position = position;
    }
    return this.#isActive;
  }
}
