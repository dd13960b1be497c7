/** Memory for the blocks that wait to be written. They lie one after the other, so that one call writes many. */
import { type Bytes, noBytes } from '../../base/bytes.js';

export class Slabs {
  #slab = noBytes;
  #end = 0;
  #free: Bytes[] = [];

  constructor(private readonly slabBytes: number) {}

  /** Copies `bytes`, and returns where they are. */
  add(bytes: Bytes): { readonly slab: Bytes; readonly start: number; readonly end: number } {
    if (this.#end + bytes.length > this.#slab.length) {
      const spare = bytes.length <= this.slabBytes ? this.#free.pop() : undefined;
      this.#slab = spare ?? new Uint8Array(Math.max(this.slabBytes, bytes.length));
      this.#end = 0;
    }
    const start = this.#end;
    this.#slab.set(bytes, start);
    this.#end += bytes.length;
    return { slab: this.#slab, start, end: this.#end };
  }

  /** Recycles slabs whose blocks have all been written. The free list is first halved, keeping at least four. */
  reuse(slabs: readonly Bytes[]): void {
    const usable = slabs.filter((slab) => slab !== this.#slab && slab.length === this.slabBytes);
    this.#free = [...this.#free.slice(0, Math.max(4, this.#free.length >> 1)), ...usable];
  }
}
