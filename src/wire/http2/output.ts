/**
 * A connection's output buffer. Frames are written directly into pooled chunks, which the socket takes once per turn.
 *
 * `reserve` returns contiguous space, so a frame never spans two chunks.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';

/** Holds three frames of maximum size. The replies to one connection in a turn seldom need more. */
export const chunkBytes = 65_536;

/** Unused chunks, shared by all connections of a listener because most connections are idle. */
export class ChunkPool {
  readonly #free: Bytes[] = [];
  /** Free chunks beyond `freeMax`, held weakly. Allocating chunks for each burst would cause many full GCs. */
  #surplus: WeakRef<Bytes[]> | undefined;

  /** The chunks that have been created since a socket last wrote anything. */
  newChunks = 0;

  constructor(readonly freeMax = 64) {}

  /**
   * Returns a chunk, or at least `bytesMin` bytes. Thousands of connections may each get a few bytes in one turn, and a
   * chunk for each would take hundreds of megabytes.
   */
  allocate(bytesMin = chunkBytes): Bytes {
    const reused = this.#free.pop() ?? this.#surplus?.deref()?.pop();
    if (reused !== undefined) return reused;
    return new Uint8Array(this.newChunks++ < this.freeMax || bytesMin > chunkBytes / 2 ? chunkBytes : bytesMin);
  }

  free(chunk: Bytes): void {
    if (chunk.length !== chunkBytes) return;
    const list = this.#free.length < this.freeMax ? this.#free : this.#surplus?.deref();
    if (list === undefined) this.#surplus = new WeakRef([chunk]);
    else list.push(chunk);
  }
}

export class Output {
  /** Call `reserve`, write from offset `length`, then advance `length`. */
  bytes: Bytes = noBytes;
  length = 0;
  #full: Bytes[] = [];
  #fullBytes = 0;
  /** The chunks behind what `take` returned. They go back to the pool after the socket has written them. */
  #taken: Bytes[] = [];
  #takenBytes = 0;
  #pinnedBytes = 0;

  constructor(
    readonly pool: ChunkPool,
    readonly onNonEmpty: () => void,
  ) {}

  /** Bytes that have not been taken yet. */
  get pendingBytes(): number {
    return this.#fullBytes + this.length;
  }

  /** Bytes that have been taken, but not yet reported as written. */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** The memory behind those bytes. */
  get pinnedBytes(): number {
    return this.#pinnedBytes;
  }

  /** Ensures that `count` bytes are free at offset `length`, and returns that offset. */
  reserve(count: number): number {
    if (this.length + count > this.bytes.length) this.#nextChunk(count);
    return this.length;
  }

  #nextChunk(count: number): void {
    if (this.length > 0) {
      this.#full.push(this.bytes.subarray(0, this.length));
      this.#fullBytes += this.length;
    } else {
      if (this.#full.length === 0) this.onNonEmpty();
      if (this.bytes.length > 0) this.pool.free(this.bytes);
    }
    this.bytes = count > chunkBytes ? new Uint8Array(count) : this.pool.allocate(count + this.#fullBytes + 256);
    this.length = 0;
  }

  append(bytes: Bytes): void {
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
    this.length = at + bytes.length;
  }

  /**
   * Takes everything written since the last call, in order. The chunks stay in use until `written` is called.
   */
  take(copiesShort = false): Bytes[] {
    const chunks = this.#full;
    // Copy short output while a write is in flight, or a client that stops reading would pin one chunk per turn.
    const shouldCopy = (copiesShort || this.#taken.length > 0) && this.length < chunkBytes / 2;
    for (const { buffer } of chunks) this.#pin(new Uint8Array(buffer));
    if (this.length > 0 && shouldCopy) {
      chunks.push(this.bytes.slice(0, this.length));
      this.pool.free(this.bytes);
    } else if (this.length > 0) {
      chunks.push(this.bytes.subarray(0, this.length));
      this.#pin(this.bytes);
    } else if (this.bytes.length > 0) this.pool.free(this.bytes);
    this.#takenBytes += this.pendingBytes;
    this.#full = [];
    this.#fullBytes = 0;
    this.bytes = noBytes;
    this.length = 0;
    return chunks;
  }

  #pin(chunk: Bytes): void {
    this.#taken.push(chunk);
    this.#pinnedBytes += chunk.length;
  }

  /** Returns all taken chunks to the pool. Call this once the socket has written them. */
  written(): void {
    if (this.#taken.length === 0) return;
    for (const chunk of this.#taken) this.pool.free(chunk);
    this.#taken = [];
    this.#takenBytes = this.#pinnedBytes = 0;
    this.pool.newChunks = 0;
  }

  /** Discards everything that has not been taken. */
  clear(): void {
    for (const chunk of this.#full) this.pool.free(new Uint8Array(chunk.buffer));
    if (this.bytes.length > 0) this.pool.free(this.bytes);
    this.#full = [];
    this.#fullBytes = 0;
    this.bytes = noBytes;
    this.length = 0;
  }
}
