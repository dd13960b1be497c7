/**
 * The first bytes of values, kept so that sorting reads each value only once. They are kept in off-heap chunks, because
 * a million small objects would cause long garbage collection pauses.
 */
import type { Bytes } from '../base/bytes.js';

/** Number of bytes kept of each value. Longer values with equal prefixes must be reread to compare them. */
export const prefixBytesMax = 256;
const chunkBytes = 1 << 16;

export class ValuePrefixes {
  readonly #chunks: Bytes[] = [];
  #end = chunkBytes;
  #count = 0;
  #offsets = new Float64Array(32);
  /** Full lengths of the values. */
  #lengths = new Uint32Array(32);

  /** Stores `value`, or its first bytes, as the next entry. */
  add(value: Bytes): void {
    this.#add(value.length > prefixBytesMax ? value.subarray(0, prefixBytesMax) : value, value.length);
  }

  /** Copies an entry of `from` as the next entry here. */
  copy(from: ValuePrefixes, entry: number): void {
    this.#add(from.#prefixOf(entry), from.#lengths[entry] as number);
  }

  /** Compares two values. Returns 0 when they are equal or differ only after the bytes that are kept. */
  compare(a: number, b: number): number {
    const [chunkA, chunkB] = [this.#chunkOf(a), this.#chunkOf(b)];
    const [lengthA, lengthB] = [this.#lengths[a] as number, this.#lengths[b] as number];
    const shared = Math.min(lengthA, lengthB, prefixBytesMax);
    let atA = (this.#offsets[a] as number) % chunkBytes;
    let atB = (this.#offsets[b] as number) % chunkBytes;
    for (const end = atA + shared; atA < end; atA++, atB++) {
      const difference = (chunkA[atA] as number) - (chunkB[atB] as number);
      if (difference !== 0) return difference;
    }
    return this.isEitherComplete(a, b) ? lengthA - lengthB : 0;
  }

  /** True when at least one of the two values is stored in full, so that they can be compared without a read. */
  isEitherComplete(a: number, b: number): boolean {
    return Math.min(this.#lengths[a] as number, this.#lengths[b] as number) <= prefixBytesMax;
  }

  #add(prefix: Bytes, length: number): void {
    if (this.#end + prefix.length >= chunkBytes) {
      this.#chunks.push(new Uint8Array(chunkBytes));
      this.#end = 0;
    }
    if (this.#count === this.#offsets.length) this.#grow();
    const chunk = this.#chunks.length - 1;
    (this.#chunks[chunk] as Bytes).set(prefix, this.#end);
    this.#offsets[this.#count] = chunk * chunkBytes + this.#end;
    this.#lengths[this.#count++] = length;
    this.#end += prefix.length;
  }

  #grow(): void {
    const [offsets, lengths] = [this.#offsets, this.#lengths];
    this.#offsets = new Float64Array(offsets.length * 2);
    this.#lengths = new Uint32Array(lengths.length * 2);
    this.#offsets.set(offsets);
    this.#lengths.set(lengths);
  }

  #chunkOf(entry: number): Bytes {
    return this.#chunks[Math.floor((this.#offsets[entry] as number) / chunkBytes)] as Bytes;
  }

  #prefixOf(entry: number): Bytes {
    const at = (this.#offsets[entry] as number) % chunkBytes;
    return this.#chunkOf(entry).subarray(at, at + Math.min(this.#lengths[entry] as number, prefixBytesMax));
  }
}
