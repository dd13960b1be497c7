/**
 * Splits a byte stream into pieces of known length, regardless of how the input is chunked.
 *
 * A piece that lies within one chunk is returned in place, as an offset in that chunk. Only a piece that spans several
 * chunks is copied. Memory grows with the bytes received, not with the length that was announced.
 */
import { type Bytes, joinHalves, noBytes, readUint32 } from '../../base/bytes.js';
import { check } from '../../base/check.js';

const bufferBytesMin = 256;

export class ChunkReader {
  /** The piece that `take` returned last: `bytes[start, start + count)`. */
  bytes: Bytes = noBytes;
  start = 0;
  #chunk: Bytes = noBytes;
  #at = 0;
  #end = 0;
  /** The beginning of a piece that spans several chunks: `#buffer[0, #bufferedBytes)`. */
  #buffer: Bytes = noBytes;
  #bufferedBytes = 0;

  /** Adds a chunk. The previous one must have been read to its end. */
  add(chunk: Bytes, start: number, end: number): void {
    check(this.#at === this.#end, 'a chunk is read to its end before the next one is added');
    this.#chunk = chunk;
    this.#at = start;
    this.#end = end;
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
      // The buffer doubles each time, but never exceeds the requested length.
      const grown = new Uint8Array(Math.min(pieceBytes, Math.max(total, this.#buffer.length * 2, bufferBytesMin)));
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
