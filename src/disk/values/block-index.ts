/**
 * The positions of the blocks in one value file: 24 bytes per block in typed arrays, found by binary search.
 *
 *     packed   first main 8 | first sub 4 | offset 4 | rows before it 4 | 1 when dense 4
 *
 * As in etcd, a revision is a pair: `main` counts transactions, and `sub` the changes within one. A block is dense if
 * its rows have consecutive main revisions and sub 0, so that a row can be located without reading the block.
 */
import type { Bytes } from '../../base/bytes.js';

export const packedEntryBytes = 24;

export class BlockIndex {
  count = 0;
  #mains = new Float64Array(16);
  #subs = new Uint32Array(16);
  #offsets = new Uint32Array(16);
  #rowsBefore = new Uint32Array(16);
  #dense = new Uint8Array(16);

  add(main: number, sub: number, offset: number, rowsBefore: number, dense: boolean): void {
    if (this.count === this.#mains.length) this.#resize(Math.max(16, 2 * this.count));
    const at = this.count++;
    this.#mains[at] = main;
    this.#subs[at] = sub;
    this.#offsets[at] = offset;
    this.#rowsBefore[at] = rowsBefore;
    this.#dense[at] = dense ? 1 : 0;
  }

  /** The size of the dictionary before the first block. 0 unless the file is compressed. */
  get dictionaryBytes(): number {
    return this.count === 0 || this.rowsBefore(0) > 0 ? 0 : this.offsetOf(0);
  }

  get dictionaryCopies(): { readonly offset: number; readonly end: number }[] {
    const half = this.dictionaryBytes / 2;
    return half === 0 ? [] : [0, half].map((offset) => ({ offset, end: offset + half }));
  }

  mainOf(block: number): number {
    return this.#mains[block] as number;
  }

  subOf(block: number): number {
    return this.#subs[block] as number;
  }

  offsetOf(block: number): number {
    return this.#offsets[block] as number;
  }

  rowsBefore(block: number): number {
    return this.#rowsBefore[block] as number;
  }

  isDense(block: number): boolean {
    return this.#dense[block] === 1;
  }

  /** The last block that starts at or before (main, sub), or -1 when all start after it. */
  find(main: number, sub: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const middleMain = this.#mains[middle] as number;
      const startsAtOrBefore = middleMain < main || (middleMain === main && (this.#subs[middle] as number) <= sub);
      if (startsAtOrBefore) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Encodes the entries of blocks [from, to). */
  pack(from: number, to: number): Bytes {
    const packed = new Uint8Array((to - from) * packedEntryBytes);
    const view = new DataView(packed.buffer);
    for (let block = from, at = 0; block < to; block++, at += packedEntryBytes) {
      view.setFloat64(at, this.mainOf(block), true);
      view.setUint32(at + 8, this.subOf(block), true);
      view.setUint32(at + 12, this.offsetOf(block), true);
      view.setUint32(at + 16, this.rowsBefore(block), true);
      view.setUint32(at + 20, this.#dense[block] as number, true);
    }
    return packed;
  }

  unpack(packed: Bytes): void {
    const view = new DataView(packed.buffer, packed.byteOffset, packed.length);
    for (let at = 0; at < packed.length; at += packedEntryBytes) {
      const dense = view.getUint32(at + 20, true) === 1;
      const rowsBefore = view.getUint32(at + 16, true);
      this.add(
        view.getFloat64(at, true),
        view.getUint32(at + 8, true),
        view.getUint32(at + 12, true),
        rowsBefore,
        dense,
      );
    }
  }

  /** Frees the unused capacity. */
  trim(): void {
    this.#resize(this.count);
  }

  #resize(size: number): void {
    const copyInto = <T extends Float64Array | Uint32Array | Uint8Array>(array: T, old: T) => {
      array.set(old.subarray(0, this.count));
      return array;
    };
    this.#mains = copyInto(new Float64Array(size), this.#mains);
    this.#subs = copyInto(new Uint32Array(size), this.#subs);
    this.#offsets = copyInto(new Uint32Array(size), this.#offsets);
    this.#rowsBefore = copyInto(new Uint32Array(size), this.#rowsBefore);
    this.#dense = copyInto(new Uint8Array(size), this.#dense);
  }
}

/** Whether bit `at` is set. Bits beyond the end of `bits` count as clear. */
export function hasBit(bits: Uint32Array, at: number): boolean {
  const word = at >>> 5;
  return word < bits.length && ((bits[word] as number) & (1 << (at & 31))) !== 0;
}
