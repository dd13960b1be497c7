/**
 * Admits the proxy's watch streams and watchers. They always have 1/16 of the memory limit, and may borrow up to a
 * quarter from connections, because the proxy could not hold the most of both at once.
 */

export class WatcherMemory {
  /** `admit` adds to this, and `WatchProxy` recounts it periodically. Until then, it includes watchers that ended. */
  usedBytes = 0;
  readonly #limitBytes: () => number;
  readonly #connectionBytes: () => number;

  constructor(limitBytes = () => Number.POSITIVE_INFINITY, connectionBytes = () => 0) {
    this.#limitBytes = limitBytes;
    this.#connectionBytes = connectionBytes;
  }

  get borrowedBytes(): number {
    return Math.max(0, this.usedBytes - this.#limitBytes() / 16);
  }

  admit(bytes: number): boolean {
    const limitBytes = this.#limitBytes();
    const leftBytes = limitBytes / 2 - this.#connectionBytes();
    if (this.usedBytes + bytes > Math.max(limitBytes / 16, Math.min(limitBytes / 4, leftBytes))) return false;
    this.usedBytes += bytes;
    return true;
  }
}
