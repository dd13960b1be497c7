/**
 * Decides when the buffers of TLS connections cost too much memory, and which connections must close.
 *
 * The count of the buffers is an estimate, and the rest of the process rarely takes all that is planned for it. So a
 * measurement must confirm the shortage. Closing a connection does not lower that measurement, because the allocator
 * keeps what is freed. So the allocator is trimmed first, or connections would be closed for ever.
 *
 * Invariant: no connection is closed while the buffers fit into their budget, whatever is measured.
 */

/**
 * The memory that must stay free: a share of the limit, with a minimum. Closing connections is too slow for a burst of
 * large writes, which takes up to 40 % of the limit. A tool in the same container takes about 100 MiB.
 */
const freeShare = 0.45;
const freeBytesMin = 128 << 20;
/** A change of the buffers by this part of the limit is worth a measurement or a trim. */
const stepShare = 1 / 32;

export interface ProcessMemory {
  limitBytes(): number;
  /** The resident memory that no file backs. Undefined if it cannot be measured, or if `trim` is unavailable. */
  anonymousBytes(): number | undefined;
  /** Returns the allocator's free memory to the system. */
  trim(): void;
}

export interface BufferUsage {
  /** The large buffers of the connections that are not closing. */
  readonly retainedBytes: number;
  /** The memory that those buffers may always use. */
  readonly budgetBytes: number;
  /** All that open connections hold, including those that are closing. */
  readonly totalBytes: number;
}

export class BufferPolicy {
  readonly #memory: ProcessMemory | undefined;
  /** The most that connections have held since the last trim. The allocator still has that much. */
  #peakBytes = 0;
  /** How much more connections may hold before the next measurement. */
  #allowanceBytes = 0;

  /** Without `memory`, the estimate alone decides. */
  constructor(memory?: ProcessMemory) {
    this.#memory = memory;
  }

  /** Notes that connections hold `addedBytes` more. Returns whether `excessBytes` cannot wait for its regular call. */
  grow(usage: BufferUsage, addedBytes: number): boolean {
    this.#peakBytes = Math.max(this.#peakBytes, usage.totalBytes);
    this.#allowanceBytes -= addedBytes;
    return usage.retainedBytes > usage.budgetBytes && this.#allowanceBytes <= 0;
  }

  /** Whether `excessBytes` must be called regularly. */
  needsChecks({ retainedBytes, budgetBytes, totalBytes }: BufferUsage): boolean {
    if (this.#memory === undefined) return false;
    return retainedBytes > budgetBytes || this.#peakBytes - totalBytes >= stepShare * this.#memory.limitBytes();
  }

  /** Measures and trims as needed, and returns the bytes of buffers to close. `closingBytes` are about to be freed. */
  excessBytes(usage: BufferUsage, closingBytes: number): number {
    const estimatedBytes = Math.max(0, usage.retainedBytes - usage.budgetBytes);
    const memory = this.#memory;
    if (memory === undefined || !this.needsChecks(usage)) return estimatedBytes;
    const bytesMax = memory.limitBytes() - Math.max(freeShare * memory.limitBytes(), freeBytesMin);
    let measuredBytes = memory.anonymousBytes();
    // If the buffers fit, this call is for connections that have closed. The data budget counts on their memory.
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
    this.#allowanceBytes = stepShare * memory.limitBytes();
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
 * or a lock wait are chosen last. The newest always stays, so that a response of any size can be sent.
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
