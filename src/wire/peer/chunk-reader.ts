/**
 * Splits a byte stream into pieces whose lengths the reader knows. The stream may arrive in any chunks.
 *
 * A piece that lies within one chunk is returned in place, as an offset in that chunk. Only a piece that spans several
 * chunks is copied. Memory grows with the bytes received, not with the length that was announced.
 */
import { type Bytes, noBytes, readUint32, wide } from '../../base/bytes.js';
import { check } from '../../base/check.js';

const firstHeldBytes = 256;

export class ChunkReader {
  /** The piece that `take` returned last: `bytes[start, start + count)`. */
  bytes: Bytes = noBytes;
  start = 0;
  #chunk: Bytes = noBytes;
  #at = 0;
  #end = 0;
  /** The beginning of a piece that spans several chunks: `#held[0, #heldBytes)`. */
  #held: Bytes = noBytes;
  #heldBytes = 0;

  /** Adds a chunk. The previous one must have been read to its end. */
  add(chunk: Bytes, start: number, end: number): void {
    check(this.#at === this.#end, 'a chunk is read to its end before the next one is added');
    this.#chunk = chunk;
    this.#at = start;
    this.#end = end;
  }

  /** Bytes that have arrived but were not taken. */
  get waitingBytes(): number {
    return this.#heldBytes + this.#end - this.#at;
  }

  /**
   * Takes the next `count` bytes. Returns false if they have not all arrived. In that case, call it with the same
   * `count` after the next chunk.
   */
  take(count: number): boolean {
    if (this.#heldBytes > 0) return this.#takeHeld(count);
    const at = this.#at;
    if (this.#end - at < count) {
      this.#hold(count, this.#end - at);
      return false;
    }
    this.bytes = this.#chunk;
    this.start = at;
    this.#at = at + count;
    return true;
  }

  /** Takes up to `count` bytes from the current chunk, and returns how many. */
  takeSome(count: number): number {
    check(this.#heldBytes === 0, 'a piece that spans chunks is taken as a whole');
    const some = Math.min(count, this.#end - this.#at);
    this.bytes = this.#chunk;
    this.start = this.#at;
    this.#at += some;
    return some;
  }

  #takeHeld(count: number): boolean {
    check(this.#heldBytes < count, 'a piece is requested with the same length until it is complete');
    this.#hold(count, Math.min(count - this.#heldBytes, this.#end - this.#at));
    if (this.#heldBytes < count) return false;
    this.bytes = this.#held;
    this.start = 0;
    this.#held = noBytes;
    this.#heldBytes = 0;
    return true;
  }

  #hold(wanted: number, more: number): void {
    if (more === 0) return;
    const total = this.#heldBytes + more;
    if (total > this.#held.length) {
      // The buffer doubles each time, but never exceeds the requested length.
      const grown = new Uint8Array(Math.min(wanted, Math.max(total, this.#held.length * 2, firstHeldBytes)));
      grown.set(this.#held.subarray(0, this.#heldBytes));
      this.#held = grown;
    }
    this.#held.set(this.#chunk.subarray(this.#at, this.#at + more), this.#heldBytes);
    this.#heldBytes = total;
    this.#at += more;
  }
}

/** Reads a big-endian length or index. A value beyond any file or log becomes the largest safe integer. */
export function readUint64(bytes: Bytes, at: number): number {
  const high = readUint32(bytes, at);
  if (high >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
  return wide(readUint32(bytes, at + 4), high);
}
