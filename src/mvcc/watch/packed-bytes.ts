/**
 * Byte arrays that are packed into chunks and identified by a sequential ID. A revision may have a million events, and
 * one object for each would fill the heap.
 */

import type { Bytes } from '../../base/bytes.js';
import { growInto } from '../../base/bytes.js';
import { ChunkPool, chunkBytes } from '../../wire/http2/output.js';

/** Longer arrays get a chunk of their own. */
const packedMax = chunkBytes / 8;
/** `clear` frees columns that are longer than this. */
const reusedCountMax = 4096;

/** Holds the chunks of cleared instances until the next collection. New ones for each slice would cause many. */
const pool = new ChunkPool(0);

export class PackedBytes {
  #chunks: Bytes[] = [new Uint8Array(chunkBytes)];
  /** The chunk that is being filled, and the number of bytes used in it. */
  #currentChunk = 0;
  #used = 0;
  #count = 0;
  /** Total length of all arrays. */
  bytes = 0;
  // One element per array.
  #chunkOf = new Uint32Array(16);
  #starts = new Uint32Array(16);
  #ends = new Uint32Array(16);

  /** Adds a copy of an array and returns its ID. */
  add(bytes: Bytes): number {
    const { length } = bytes;
    this.bytes += length;
    if (length > packedMax) return this.#addEntry(this.#chunks.push(new Uint8Array(bytes)) - 1, 0, length);
    if (this.#used + length > chunkBytes) {
      this.#currentChunk = this.#chunks.push(pool.allocate()) - 1;
      this.#used = 0;
    }
    const start = this.#used;
    (this.#chunks[this.#currentChunk] as Bytes).set(bytes, start);
    this.#used += length;
    return this.#addEntry(this.#currentChunk, start, this.#used);
  }

  /** The chunk that holds array `id`, from `startOf` to `endOf`. */
  memoryOf(id: number): Bytes {
    return this.#chunks[this.#chunkOf[id] as number] as Bytes;
  }

  startOf(id: number): number {
    return this.#starts[id] as number;
  }

  endOf(id: number): number {
    return this.#ends[id] as number;
  }

  lengthOf(id: number): number {
    return this.endOf(id) - this.startOf(id);
  }

  clear(): void {
    if (this.#count > reusedCountMax) {
      this.#chunkOf = new Uint32Array(16);
      this.#starts = new Uint32Array(16);
      this.#ends = new Uint32Array(16);
    }
    if (this.#chunks.length > 1) for (const chunk of this.#chunks.splice(1)) pool.free(chunk);
    this.#currentChunk = this.#used = this.#count = this.bytes = 0;
  }

  #addEntry(chunk: number, start: number, end: number): number {
    const at = this.#count++;
    if (at === this.#starts.length) {
      this.#chunkOf = growInto(this.#chunkOf, new Uint32Array(2 * this.#chunkOf.length));
      this.#starts = growInto(this.#starts, new Uint32Array(2 * this.#starts.length));
      this.#ends = growInto(this.#ends, new Uint32Array(2 * this.#ends.length));
    }
    this.#chunkOf[at] = chunk;
    this.#starts[at] = start;
    this.#ends[at] = end;
    return at;
  }
}
