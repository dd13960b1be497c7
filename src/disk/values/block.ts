/**
 * A block of stored revisions: the unit that is checksummed, read and cached.
 *
 *     block   checksum 4 | bytes of its rows 4 | rows
 *     row     main, low 4 | main, high 21 bits, and the top bit for a tombstone 4 | sub 4 | length 4 | value
 *
 * Numbers are little-endian. The checksum (CRC-32C) covers everything after it. Revisions ascend within a block.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { checksum } from '../checksum.js';

export const blockHeaderBytes = 8;
export const rowHeaderBytes = 16;
/** Maximum size of a block. Only a block with a single row may be larger. */
export const blockBytesMax = 4096;
const tombstoneBit = 0x8000_0000;
const highMask = 0x1f_ffff;
const wordSize = 0x1_0000_0000;

/** A cursor over the rows of one block. */
export class Block {
  bytes: Bytes = new Uint8Array(0);
  start = 0;
  end = 0;
  /** Offset of the current row, and the number of rows before it. */
  row = 0;
  position = 0;
  #view: DataView = new DataView(new ArrayBuffer(0));

  /** `view` covers the same buffer as `bytes`, from the same offset. */
  open(bytes: Bytes, view: DataView, start: number, end: number): void {
    this.bytes = bytes;
    this.#view = view;
    this.start = start;
    this.end = end;
    this.#rewind();
  }

  /**
   * Opens a block that has lost no row and changed none since it was last open. If it still is, the cursor stays where
   * it is, because values that were written one after the other are often read like that.
   */
  reopen(bytes: Bytes, view: DataView, start: number, end: number): void {
    if (this.bytes === bytes && this.start === start) this.end = end;
    else this.open(bytes, view, start, end);
  }

  get hasRow(): boolean {
    return this.row < this.end;
  }

  get main(): number {
    const low = this.#view.getUint32(this.row, true);
    return (this.#view.getUint32(this.row + 4, true) & highMask) * wordSize + low;
  }

  get isTombstone(): boolean {
    return this.#view.getUint32(this.row + 4, true) >= tombstoneBit;
  }

  get sub(): number {
    return this.#view.getUint32(this.row + 8, true);
  }

  get valueLength(): number {
    return this.#view.getUint32(this.row + 12, true);
  }

  value(): Bytes {
    const from = this.row + rowHeaderBytes;
    return this.bytes.subarray(from, from + this.valueLength);
  }

  next(): void {
    this.row += rowHeaderBytes + this.valueLength;
    this.position++;
  }

  #rewind(): void {
    this.row = this.start + blockHeaderBytes;
    this.position = 0;
  }

  /** Advances to the first row at or after (main, sub), starting from the current one. */
  seek(main: number, sub: number): void {
    while (this.hasRow) {
      const here = this.main;
      if (here > main || (here === main && this.sub >= sub)) return;
      this.next();
    }
  }

  /** Moves to (main, sub) from any row. Returns false when the block does not contain it. */
  find(main: number, sub: number): boolean {
    if (!this.hasRow || this.main > main || (this.main === main && this.sub > sub)) this.#rewind();
    this.seek(main, sub);
    return this.hasRow && this.main === main && this.sub === sub;
  }

  /** Whether the block's checksum and length match its bytes, and its rows fill it exactly. */
  isWhole(): boolean {
    if (this.end - this.start < blockHeaderBytes) return false;
    if (this.#view.getUint32(this.start + 4, true) !== this.end - this.start - blockHeaderBytes) return false;
    let row = this.start + blockHeaderBytes;
    while (row + rowHeaderBytes <= this.end) row += rowHeaderBytes + this.#view.getUint32(row + 12, true);
    if (row !== this.end) return false;
    return checksum(this.bytes, this.start + 4, this.end, 0) === this.#view.getUint32(this.start, true);
  }
}

/** Writes blocks one after the other into slabs of memory, which are written to the file unchanged. */
export class BlockWriter {
  slab: Bytes;
  view: DataView;
  /** The block being filled: its first byte, and the byte after its last row. */
  start = 0;
  end = blockHeaderBytes;
  rows = 0;
  firstMain = 0;
  firstSub = 0;
  lastMain = 0;
  lastSub = 0;
  /**
   * Whether all rows are sub 0 of consecutive main revisions. A row's position then follows from its revision, without
   * reading the block.
   */
  isDense = true;
  readonly #slabBytes: number;
  #spare: ArrayBufferLike[] = [];

  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes;
    this.slab = new Uint8Array(slabBytes);
    this.view = new DataView(this.slab.buffer);
  }

  get isEmpty(): boolean {
    return this.rows === 0;
  }

  get length(): number {
    return this.end - this.start;
  }

  /** Whether a row of this length fits into the current block. */
  fits(valueLength: number): boolean {
    const rowBytes = rowHeaderBytes + valueLength;
    return this.end + rowBytes <= this.slab.length && (this.isEmpty || this.length + rowBytes <= blockBytesMax);
  }

  /** Makes room for a row of this length. The current block must be empty. */
  begin(valueLength: number): void {
    check(this.isEmpty, 'a block lies within one slab');
    if (this.fits(valueLength)) return;
    const sizeBytes = Math.max(this.#slabBytes, blockHeaderBytes + rowHeaderBytes + valueLength);
    const spare = sizeBytes === this.#slabBytes ? this.#spare.pop() : undefined;
    // Spare memory gets a new array, because `Block.reopen` recognizes a block by its array.
    this.slab = new Uint8Array(spare ?? new ArrayBuffer(sizeBytes));
    this.view = new DataView(this.slab.buffer);
    this.start = 0;
    this.end = blockHeaderBytes;
  }

  /** Offers slabs whose blocks are all in their files. Most of those that were offered before are given up. */
  reuse(slabs: readonly Bytes[]): void {
    const usable = slabs.filter((slab) => slab !== this.slab && slab.length === this.#slabBytes);
    this.#spare = [...this.#spare.slice(this.#spare.length >> 1), ...usable.map(({ buffer }) => buffer)];
  }

  add(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    const { view } = this;
    const at = this.end;
    const high = Math.floor(main / wordSize);
    view.setUint32(at, main >>> 0, true);
    view.setUint32(at + 4, tombstone ? high | tombstoneBit : high, true);
    view.setUint32(at + 8, sub, true);
    view.setUint32(at + 12, value.length, true);
    this.slab.set(value, at + rowHeaderBytes);
    this.end = at + rowHeaderBytes + value.length;
    if (this.rows === 0) {
      this.firstMain = main;
      this.firstSub = sub;
      this.isDense = sub === 0;
    } else if (sub !== 0 || main !== this.lastMain + 1) this.isDense = false;
    this.lastMain = main;
    this.lastSub = sub;
    this.rows++;
  }

  /** Adds the checksum to the current block and starts the next one directly behind it. */
  finish(): void {
    this.view.setUint32(this.start + 4, this.length - blockHeaderBytes, true);
    this.view.setUint32(this.start, checksum(this.slab, this.start + 4, this.end, 0), true);
    this.start = this.end;
    this.end += blockHeaderBytes;
    this.rows = 0;
  }
}
