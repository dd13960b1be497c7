/**
 * Splits a byte stream into pieces of known length, regardless of how the input is chunked.
 *
 * A piece that lies within one chunk is returned in place, as an offset in that chunk. Only a piece that spans several
 * chunks is copied, or one that is kept from a borrowed chunk. Memory grows with the bytes received, not with the length
 * that was announced.
 */
import { type Bytes, joinHalves, noBytes, readUint32 } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Slab } from '../../base/collections/slab.js';

const bufferBytesMin = 256;
/** A buffer has at most this many times the bytes that have arrived, so most pieces need only one. */
const growthFactor = 8;
/** From this size, a kept piece is copied alone. Smaller ones share one copy of the rest of their chunk. */
const ownCopyBytesMin = 16 << 10;

export class ChunkReader {
  /** The piece that `take` returned last: `bytes[start, start + count)`. */
  bytes: Bytes = noBytes;
  start = 0;
  #chunk: Bytes = noBytes;
  #at = 0;
  #end = 0;
  #isBorrowed = false;
  #slab: Slab | undefined;
  /** The beginning of a piece that spans several chunks: `#buffer[0, #bufferedBytes)`. */
  #buffer: Bytes = noBytes;
  #bufferedBytes = 0;

  /** Adds a chunk. The previous one must have been read to its end. A borrowed chunk is overwritten after that. */
  add(chunk: Bytes, start: number, end: number, isBorrowed = false): void {
    check(this.#at === this.#end, 'a chunk is read to its end before the next one is added');
    this.#chunk = chunk;
    this.#at = start;
    this.#end = end;
    this.#isBorrowed = isBorrowed;
  }

  /** Bytes that have arrived but were not taken. */
  get unreadBytes(): number {
    return this.#bufferedBytes + this.#end - this.#at;
  }

  /** Takes `count` bytes. If some have not arrived, returns false: retry with the same `count` after `add`. */
  take(count: number): boolean {
    if (this.#bufferedBytes > 0) return this.#takeBuffered(count);
    const at = this.#at;
    if (this.#end - at < count) {
      this.#appendToBuffer(count, this.#end - at);
      return false;
    }
    this.bytes = this.#chunk;
    this.start = at;
    this.#at = at + count;
    return true;
  }

  /** Makes the piece that was just taken outlive a borrowed chunk. This may change `bytes` and `start`. */
  keep(): void {
    if (!this.#isBorrowed || this.bytes !== this.#chunk) return;
    const { start } = this;
    this.start = 0;
    if (this.#at - start >= ownCopyBytesMin) {
      this.bytes = this.#chunk.slice(start, this.#at);
      return;
    }
    this.#slab ??= new Slab(16 << 10);
    this.bytes = this.#chunk = this.#slab.copy(this.#chunk, start, this.#end);
    this.#at -= start;
    this.#end -= start;
    this.#isBorrowed = false;
  }

  /** Takes up to `count` bytes from the current chunk, and returns how many. */
  takeSome(count: number): number {
    check(this.#bufferedBytes === 0, 'a piece that spans chunks is taken as a whole');
    const length = Math.min(count, this.#end - this.#at);
    this.bytes = this.#chunk;
    this.start = this.#at;
    this.#at += length;
    return length;
  }

  #takeBuffered(count: number): boolean {
    check(this.#bufferedBytes < count, 'a piece is requested with the same length until it is complete');
    this.#appendToBuffer(count, Math.min(count - this.#bufferedBytes, this.#end - this.#at));
    if (this.#bufferedBytes < count) return false;
    this.bytes = this.#buffer;
    this.start = 0;
    this.#buffer = noBytes;
    this.#bufferedBytes = 0;
    return true;
  }

  #appendToBuffer(pieceBytes: number, more: number): void {
    if (more === 0) return;
    const total = this.#bufferedBytes + more;
    if (total > this.#buffer.length) {
      const grown = new Uint8Array(Math.min(pieceBytes, Math.max(growthFactor * total, bufferBytesMin)));
      grown.set(this.#buffer.subarray(0, this.#bufferedBytes));
      this.#buffer = grown;
    }
    this.#buffer.set(this.#chunk.subarray(this.#at, this.#at + more), this.#bufferedBytes);
    this.#bufferedBytes = total;
    this.#at += more;
  }
}

/** Reads a big-endian length or index. The result is clamped to the largest safe integer. */
export function readUint64(bytes: Bytes, at: number): number {
  const high = readUint32(bytes, at);
  if (high >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
  return joinHalves(readUint32(bytes, at + 4), high);
}
