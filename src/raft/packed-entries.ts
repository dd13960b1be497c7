/**
 * A queue of log entries packed into reusable chunks, with no object per entry.
 *
 * A member keeps thousands of applied entries for followers that may lag, and seldom reads one. As objects they would
 * outlive the young generation, and their buffers would cause a full garbage collection every few megabytes.
 *
 *     chunks   [ ....aaaaabb ][ bbbbccccccc ][ cdd........ ]      the data of an entry may span chunks
 *
 * Rule: data is copied in and copied out, so nobody else ever refers to a chunk.
 */
import { type Bytes, noBytes } from '../base/bytes.js';
import type { Entry, EntryType } from '../wire/raftpb/types.js';

const chunkBytes = 64 * 1024;
const spareChunksMax = 48;

export class PackedEntries {
  #terms: number[] = [];
  #types: EntryType[] = [];
  /** Where the data of each entry ends. Positions count from the start of the first chunk. */
  #ends: number[] = [];
  #start = 0;
  #chunks: Bytes[] = [];
  /** Free chunks for reuse: all that the last removal freed, and up to `spareChunksMax` older ones. */
  #spare: Bytes[] = [];

  get count(): number {
    return this.#ends.length;
  }

  termAt(at: number): number {
    return this.#terms[at] as number;
  }

  dataBytesAt(at: number): number {
    return this.#startOf(at + 1) - this.#startOf(at);
  }

  #startOf(at: number): number {
    return at === 0 ? this.#start : (this.#ends[at - 1] as number);
  }

  push({ term, type, data }: Entry): void {
    let position = this.#startOf(this.count);
    for (let copied = 0; copied < data.length;) {
      if (position === this.#chunks.length * chunkBytes)
        this.#chunks.push(this.#spare.pop() ?? new Uint8Array(chunkBytes));
      const offset = position % chunkBytes;
      const length = Math.min(chunkBytes - offset, data.length - copied);
      this.#chunkAt(position).set(length === data.length ? data : data.subarray(copied, copied + length), offset);
      copied += length;
      position += length;
    }
    this.#terms.push(term);
    this.#types.push(type);
    this.#ends.push(position);
  }

  /** Returns a copy of the entry at position `at`. Log indexes are not stored, so the caller passes `index`. */
  entryAt(at: number, index: number): Entry {
    const start = this.#startOf(at);
    const data = this.dataBytesAt(at) === 0 ? noBytes : new Uint8Array(this.dataBytesAt(at));
    for (let copied = 0; copied < data.length;) {
      const offset = (start + copied) % chunkBytes;
      const length = Math.min(chunkBytes - offset, data.length - copied);
      data.set(this.#chunkAt(start + copied).subarray(offset, offset + length), copied);
      copied += length;
    }
    return { type: this.#types[at] as EntryType, term: this.termAt(at), index, data };
  }

  #chunkAt(position: number): Bytes {
    return this.#chunks[Math.floor(position / chunkBytes)] as Bytes;
  }

  /** Keeps only the entries in [from, to). */
  keep(from: number, to: number): void {
    const start = this.#startOf(from);
    const freed = Math.floor(start / chunkBytes);
    this.#spare = [...this.#spare.slice(0, spareChunksMax), ...this.#chunks.splice(0, freed)];
    this.#start = start - freed * chunkBytes;
    this.#terms = this.#terms.slice(from, to);
    this.#types = this.#types.slice(from, to);
    this.#ends = this.#ends.slice(from, to).map((end) => end - freed * chunkBytes);
  }
}
