/**
 * Decides when the buffers of TLS connections cost too much memory, and which connections must close.
 *
 * Buffer usage is only an estimate, and the rest of the process rarely uses its full budget, so measured memory must
 * confirm a shortage. The allocator is trimmed before measuring. Otherwise it would keep the memory of closed
 * connections, and eviction would never stop.
 *
 * Invariant: no connection is closed while the buffers fit into their budget, regardless of measured memory.
 */

/**
 * The memory that must stay free: a fraction of the limit, with a minimum. Closing connections is too slow for a burst
 * of large writes, which takes up to 40 % of the limit. A tool in the same container takes about 100 MiB.
 */
const freeFraction = 0.45;
const freeBytesMin = 128 << 20;
/** Measure or trim again once buffer usage has changed by this fraction of the limit. */
const stepFraction = 1 / 32;

export interface ProcessMemory {
  limitBytes(): number;
  /** Anonymous resident memory. Undefined if it cannot be measured, or if `trim` is unavailable. */
  anonymousBytes(): number | undefined;
  /** Returns the allocator's free memory to the system. */
  trim(): void;
}

export interface BufferUsage {
  /** The large buffers of the connections that are not closing. */
  readonly retainedBytes: number;
  /** The memory that those buffers may always use. */
  readonly budgetBytes: number;
  /** The total memory of all open connections, including those that are closing. */
  readonly totalBytes: number;
}

export class BufferPolicy {
  readonly #memory: ProcessMemory | undefined;
  /** Peak `totalBytes` since the last trim. The allocator still holds that much. */
  #peakBytes = 0;
  /** The growth allowed before the next measurement. */
  #allowanceBytes = 0;

  /** If `memory` is undefined, decisions use only the estimate. */
  constructor(memory?: ProcessMemory) {
    this.#memory = memory;
  }

  /** Records growth by `addedBytes`. Returns true if `excessBytes` must run now, before the next periodic check. */
  recordGrowth(usage: BufferUsage, addedBytes: number): boolean {
    this.#peakBytes = Math.max(this.#peakBytes, usage.totalBytes);
    this.#allowanceBytes -= addedBytes;
    return usage.retainedBytes > usage.budgetBytes && this.#allowanceBytes <= 0;
  }

  /** Whether `excessBytes` must be called regularly. */
  needsChecks({ retainedBytes, budgetBytes, totalBytes }: BufferUsage): boolean {
    if (this.#memory === undefined) return false;
    return retainedBytes > budgetBytes || this.#peakBytes - totalBytes >= stepFraction * this.#memory.limitBytes();
  }

  /** Measures and trims as needed, and returns the bytes of buffers to close. `closingBytes` are about to be freed. */
  excessBytes(usage: BufferUsage, closingBytes: number): number {
    const estimatedBytes = Math.max(0, usage.retainedBytes - usage.budgetBytes);
    const memory = this.#memory;
    if (memory === undefined || !this.needsChecks(usage)) return estimatedBytes;
    const bytesMax = memory.limitBytes() - Math.max(freeFraction * memory.limitBytes(), freeBytesMin);
    let measuredBytes = memory.anonymousBytes();
    // Also trim when within budget, to return the memory of closed connections, which the data budget relies on.
    if (measuredBytes !== undefined && (measuredBytes > bytesMax || estimatedBytes === 0)) {
      memory.trim();
      this.#peakBytes = usage.totalBytes;
      measuredBytes = memory.anonymousBytes();
    }
    if (measuredBytes === undefined) {
      this.#peakBytes = usage.totalBytes;
      this.#allowanceBytes = 0;
      return estimatedBytes;
    }
    this.#allowanceBytes = stepFraction * memory.limitBytes();
    return Math.min(estimatedBytes, Math.max(0, measuredBytes - closingBytes - bytesMax));
  }
}

export interface BufferHolder {
  readonly bytes: number;
  /** Whether closing it would end a watch or a wait for a lock. */
  isWaiting(): boolean;
}

/**
 * Chooses connections to close that free `excessBytes`. `holders` is ordered by last large message. Those with a watch
 * or a lock wait are chosen last. The most recent one is never chosen, so that a response of any size can be sent.
 */
export function chooseToClose<T extends BufferHolder>(holders: ReadonlySet<T>, excessBytes: number): T[] {
  const chosen: T[] = [];
  let leftBytes = excessBytes;
  for (const isWaiting of [false, true]) {
    let candidates = holders.size - 1;
    for (const holder of holders) {
      if (leftBytes <= 0 || candidates-- === 0) break;
      if (holder.isWaiting() !== isWaiting) continue;
      chosen.push(holder);
      leftBytes -= holder.bytes;
    }
  }
  return chosen;
}
