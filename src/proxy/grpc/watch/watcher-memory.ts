/**
 * Admits the proxy's watch streams and watchers. They always have 1/16 of the memory limit, and may borrow up to a
 * quarter from connections, because the proxy could not hold the most of both at once.
 */
import { proxyPlanOf } from '../../../base/memory-plan.js';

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
    return Math.max(0, this.usedBytes - proxyPlanOf(this.#limitBytes()).reservedWatcherBytes);
  }

  admit(bytes: number): boolean {
    const { reservedWatcherBytes, watcherBytesMax, clientBytesMax } = proxyPlanOf(this.#limitBytes());
    const leftBytes = clientBytesMax - this.#connectionBytes();
    if (this.usedBytes + bytes > Math.max(reservedWatcherBytes, Math.min(watcherBytesMax, leftBytes))) return false;
    this.usedBytes += bytes;
    return true;
  }
}
