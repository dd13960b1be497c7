/**
 * The memory of all watches: the cache of recent events, and the responses that are held for clients.
 *
 * The cache gets the memory that held responses do not use, and evicts oldest first. It keeps a quarter of the budget
 * in any case, so that stalled clients cannot push out the events that the others are about to read.
 */
import type { EventBatch } from './event-batch.js';

/** Memory overhead of a batch: its objects, its header and its index entries. A test measures it. */
const batchOverheadBytes = 640;

/** Counts the entire buffer, because a slice of a response keeps all of it in memory. */
const sizeOf = ({ byteLength }: ArrayBufferLike): number => byteLength + batchOverheadBytes;

export interface CacheOwner {
  dropOldest(count: number): void;
}

/** Responses that are held for clients. Each counts once, however many hold it. */
class HeldResponses {
  sizeBytes = 0;
  readonly #holders = new Map<ArrayBufferLike, number>();

  /** True if over `bytesMax` even without the largest response, which is exempt so that it can be delivered. */
  exceeds(bytesMax: number): boolean {
    const excessBytes = this.sizeBytes - bytesMax;
    return excessBytes > 0 && [...this.#holders.keys()].every((buffer) => sizeOf(buffer) < excessBytes);
  }

  hold({ bytes: { buffer } }: EventBatch): void {
    const holders = this.#holders.get(buffer) ?? 0;
    this.#holders.set(buffer, holders + 1);
    if (holders === 0) this.sizeBytes += sizeOf(buffer);
  }

  release({ bytes: { buffer } }: EventBatch): void {
    const holders = this.#holders.get(buffer) ?? 0;
    if (holders > 1) this.#holders.set(buffer, holders - 1);
    else if (this.#holders.delete(buffer)) this.sizeBytes -= sizeOf(buffer);
  }
}

export class MemoryBudget {
  cachedBytes = 0;
  /** Bytes already written to the streams of stalled clients. They cannot be freed. */
  queuedBytes = 0;
  readonly #bytesMax: () => number;
  /** Oldest first. */
  readonly #cached = new Map<EventBatch, CacheOwner>();
  readonly #held = new HeldResponses();

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.#held.sizeBytes;
  }

  get cacheBytesMax(): number {
    const bytesMax = this.#bytesMax();
    return Math.max(bytesMax / 4, bytesMax - this.heldBytes - this.queuedBytes);
  }

  /** Whether replays must fetch large responses in fragments. */
  get isHalfFull(): boolean {
    return this.heldBytes > this.#bytesMax() / 2;
  }

  get isExceeded(): boolean {
    return this.#held.exceeds(this.#bytesMax());
  }

  hold(batch: EventBatch): void {
    this.#held.hold(batch);
  }

  release(batch: EventBatch): void {
    this.#held.release(batch);
  }

  /** Adds the batch to the cache, and returns the memory that it takes. */
  cache(batch: EventBatch, owner: CacheOwner): number {
    this.#cached.set(batch, owner);
    this.cachedBytes += sizeOf(batch.bytes.buffer);
    return sizeOf(batch.bytes.buffer);
  }

  uncache(batch: EventBatch): void {
    if (this.#cached.delete(batch)) this.cachedBytes -= sizeOf(batch.bytes.buffer);
  }

  /** The size to which `trim` reduces the cache. Evicting in bulk amortizes the array shifts. */
  get trimTargetBytes(): number {
    return this.cacheBytesMax * (15 / 16);
  }

  trim(): void {
    if (this.cachedBytes <= this.cacheBytesMax) return;
    const counts = new Map<CacheOwner, number>();
    for (const [batch, owner] of this.#cached) {
      if (this.cachedBytes <= this.trimTargetBytes) break;
      this.uncache(batch);
      counts.set(owner, (counts.get(owner) ?? 0) + 1);
    }
    for (const [owner, count] of counts) owner.dropOldest(count);
  }
}
