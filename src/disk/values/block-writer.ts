/** Collects rows in a plain block. One buffer serves for all blocks. */
import { type ByteView, byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import type { Io } from '../io.js';
import type { Block } from './block.js';
import { blockBytesMax, blockHeaderBytes, rowHeaderBytes, tombstoneBit } from './block-format.js';

/**
 * A block may exceed `blockBytesMax` while it has few rows, because fewer blocks need less index memory. One with many
 * rows is unpacked as a whole for each read, so it is kept small.
 */
export const fewRows = { count: 4, bytesMax: 12 << 10 };
const twoPow32 = 0x1_0000_0000;

/** What a file's index records about a block. */
export interface BlockEntry {
  readonly firstMain: number;
  readonly firstSub: number;
  readonly rows: number;
  /**
   * Whether all rows are sub 0 of consecutive main revisions. A row's position then follows from its revision, without
   * reading the block.
   */
  readonly isDense: boolean;
  /** The size of the block without compression. */
  readonly length: number;
}

export class BlockWriter implements BlockEntry {
  firstMain = 0;
  firstSub = 0;
  rows = 0;
  isDense = true;
  length = blockHeaderBytes;
  lastMain = 0;
  lastSub = 0;
  #buffer: ByteView = byteView(new Uint8Array(fewRows.bytesMax));
  readonly #fewRowsBytes: number;
  readonly #manyRowsBytes: number;

  constructor({ scaled }: Pick<Io, 'scaled'> = { scaled: (bytes) => bytes }) {
    this.#fewRowsBytes = scaled(fewRows.bytesMax);
    this.#manyRowsBytes = scaled(blockBytesMax);
  }

  get isEmpty(): boolean {
    return this.rows === 0;
  }

  /** The block, whose header is not written yet. */
  get bytes(): Bytes {
    return this.#buffer.bytes.subarray(0, this.length);
  }

  /** Opens `block` on the rows that have been added. */
  open(block: Block): void {
    block.open(this.#buffer.bytes, this.#buffer.view, 0, this.length);
  }

  /** Whether a row of this length belongs into the current block. */
  fits(valueLength: number): boolean {
    const bytesMax = this.rows < fewRows.count ? this.#fewRowsBytes : this.#manyRowsBytes;
    return this.isEmpty || this.length + rowHeaderBytes + valueLength <= bytesMax;
  }

  add(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    const at = this.length;
    const end = at + rowHeaderBytes + value.length;
    if (end > this.#buffer.bytes.length) this.#grow(end);
    const { bytes, view } = this.#buffer;
    const high = Math.floor(main / twoPow32);
    view.setUint32(at, main >>> 0, true);
    view.setUint32(at + 4, tombstone ? high | tombstoneBit : high, true);
    view.setUint32(at + 8, sub, true);
    view.setUint32(at + 12, value.length, true);
    bytes.set(value, at + rowHeaderBytes);
    this.length = end;
    if (this.rows === 0) {
      this.firstMain = main;
      this.firstSub = sub;
      this.isDense = sub === 0;
    } else if (sub !== 0 || main !== this.lastMain + 1) this.isDense = false;
    this.lastMain = main;
    this.lastSub = sub;
    this.rows++;
  }

  #grow(length: number): void {
    const larger = new Uint8Array(length + (length >>> 2));
    larger.set(this.bytes);
    this.#buffer = byteView(larger);
  }

  /** Starts the next block. */
  clear(): void {
    this.length = blockHeaderBytes;
    this.rows = 0;
  }
}
