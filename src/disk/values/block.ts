/** Reads the rows of a block. `block-format.ts` has the layout. */

import { type ByteView, byteView } from '../../base/byte-view.js';
import { type Bytes, joinHalves, noBytes } from '../../base/bytes.js';
import { checksum } from '../checksum.js';
import {
  blockBytesLimit,
  blockBytesMax,
  blockHeaderBytes,
  blockKind,
  contentAt,
  isIntact,
  kindAt,
  rowHeaderBytes,
  Summary,
  tombstoneBit,
  unpackedBytesAt,
} from './block-format.js';
import { fewRows } from './block-writer.js';
import type { Codec, Dictionary } from './dictionary.js';

const highMask = 0x1f_ffff;
const emptyView = byteView(noBytes);

/** The values of a block that are compressed one by one. */
interface PackedValues {
  readonly stored: ByteView;
  readonly codec: Codec;
  /** For each row, where its frames begin in `stored`, or 0 once it is unpacked. */
  readonly starts: number[];
  /** For each row, the stored CRC-32C of its value. Format 4 has none. */
  readonly checksums: number[];
  readonly damageError: (() => Error) | undefined;
}

/** A cursor over the rows of one block. */
export class Block {
  bytes: Bytes = new Uint8Array(0);
  start = 0;
  end = 0;
  /** Offset of the current row, and the number of rows before it. */
  row = 0;
  position = 0;
  #view = emptyView.view;
  #unpacked = emptyView;
  #packed: PackedValues | undefined;

  get view(): DataView {
    return this.#view;
  }

  /** `view` covers the same buffer as `bytes`, from the same offset. */
  open(bytes: Bytes, view: DataView, start: number, end: number): void {
    this.bytes = bytes;
    this.#view = view;
    this.start = start;
    this.end = end;
    this.#rewind();
  }

  /**
   * Reopens a block whose existing rows are unchanged. If it is still open, the cursor is kept, because values are
   * often read in the order they were written.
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
    return joinHalves(low, this.#view.getUint32(this.row + 4, true) & highMask);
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

  /** Whether each value is unpacked only when it is read. */
  get hasPackedValues(): boolean {
    return this.#packed !== undefined && this.bytes === this.#unpacked.bytes;
  }

  value(): Bytes {
    if (!this.#unpackValue()) throw this.#packed?.damageError?.();
    return this.placeholder();
  }

  /** Returns bytes of the current value's length, without decompressing it. Their content is unspecified. */
  placeholder(): Bytes {
    const from = this.row + rowHeaderBytes;
    return this.bytes.subarray(from, from + this.valueLength);
  }

  /** The CRC-32C of the current value. Does not unpack a value whose checksum is stored. */
  checksum(): number {
    const stored = this.hasPackedValues ? this.#packed?.checksums[this.position] : undefined;
    return stored ?? checksum(this.value(), 0, this.valueLength, 0);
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
      const current = this.main;
      const isAtOrAfter = current > main || (current === main && this.sub >= sub);
      if (isAtOrAfter) return;
      this.next();
    }
  }

  /** Moves to (main, sub) from any row. Returns false when the block does not contain it. */
  find(main: number, sub: number): boolean {
    const isPastTarget = !this.hasRow || this.main > main || (this.main === main && this.sub > sub);
    if (isPastTarget) this.#rewind();
    this.seek(main, sub);
    return this.hasRow && this.main === main && this.sub === sub;
  }

  /**
   * Opens a block in its stored form. Returns false if it is damaged, or needs a dictionary that is missing.
   *
   * Without `damageError`, all values are unpacked and checked against the summary. With it, large values are unpacked
   * lazily, so `stored` must not change, and reading a corrupt value throws that error.
   */
  openStored(
    stored: ByteView,
    start: number,
    end: number,
    dictionary: Dictionary | undefined,
    damageError?: () => Error,
  ): boolean {
    this.#packed = undefined;
    if (!isIntact(stored, start, end)) return false;
    const kind = kindAt(stored.view, start);
    if (kind === blockKind.plain) {
      this.open(stored.bytes, stored.view, start, end);
      return this.#rowsFillBlock();
    }
    if (dictionary === undefined || kind !== blockKind[dictionary.codec.name]) return false;
    const { codec } = dictionary;
    const content = start + contentAt[codec.name];
    const length = blockHeaderBytes + unpackedBytesAt(stored.view, start);
    if (content > end || length > blockBytesLimit) return false;
    if (this.#unpacked.bytes.length < length)
      this.#unpacked = byteView(new Uint8Array(Math.max(length, fewRows.bytesMax)));
    this.open(this.#unpacked.bytes, this.#unpacked.view, 0, length);
    const isOpen =
      length > blockBytesMax
        ? this.#openRows({ stored, codec, starts: [], checksums: [], damageError }, content, end)
        : codec.unpack(stored, content, end, this.#unpacked, blockHeaderBytes, length) && this.#rowsFillBlock();
    if (!isOpen || damageError !== undefined) return isOpen;
    const summary = this.#unpackAll();
    return summary !== undefined && (kind === blockKind.lz || summary.equals(Summary.at(stored.view, start)));
  }

  #rowsFillBlock(): boolean {
    let { row } = this;
    while (row + rowHeaderBytes <= this.end) row += rowHeaderBytes + this.#view.getUint32(row + 12, true);
    return row === this.end;
  }

  /** Opens a block whose values are compressed one by one: copies the row headers, and notes where each value is. */
  #openRows(packed: PackedValues, start: number, end: number): boolean {
    const { stored, codec, starts, checksums } = packed;
    const { view } = stored;
    const headerBytes = codec.name === 'lz' ? rowHeaderBytes : rowHeaderBytes + 4;
    this.#packed = packed;
    for (let at = start; this.hasRow; this.next()) {
      if (at + headerBytes > end || this.row + rowHeaderBytes > this.end) return false;
      for (let i = 0; i < rowHeaderBytes; i += 4) this.#view.setInt32(this.row + i, view.getInt32(at + i));
      if (headerBytes > rowHeaderBytes) checksums.push(view.getUint32(at + rowHeaderBytes, true));
      at += headerBytes;
      starts.push(at);
      let left = this.valueLength;
      do {
        if (at + 4 > end) return false;
        at += 4 + view.getUint32(at, true);
        left -= codec.frameBytes;
      } while (left > 0);
      if (at > end || this.row + rowHeaderBytes + this.valueLength > this.end) return false;
    }
    this.#rewind();
    return true;
  }

  /** Unpacks the current row's value if necessary. Returns false if it is invalid. */
  #unpackValue(): boolean {
    if (this.#packed === undefined || this.bytes !== this.#unpacked.bytes) return true;
    const { stored, codec, starts } = this.#packed;
    let at = starts[this.position] ?? 0;
    if (at === 0) return true;
    let from = this.row + rowHeaderBytes;
    const end = from + this.valueLength;
    do {
      const [frameEnd, to] = [at + 4 + stored.view.getUint32(at, true), Math.min(end, from + codec.frameBytes)];
      if (!codec.unpack(stored, at + 4, frameEnd, this.#unpacked, from, to)) return false;
      at = frameEnd;
      from = to;
    } while (from < end);
    starts[this.position] = 0;
    return true;
  }

  /** Unpacks all values, and returns their summary. Undefined if one is invalid, or differs from its stored checksum. */
  #unpackAll(): Summary | undefined {
    const summary = new Summary();
    for (; this.hasRow; this.next()) {
      if (!this.#unpackValue()) return undefined;
      const from = this.row + rowHeaderBytes;
      const found = checksum(this.bytes, from, from + this.valueLength, 0);
      if (found !== (this.#packed?.checksums[this.position] ?? found)) return undefined;
      summary.add(this, found);
    }
    this.#rewind();
    return summary;
  }
}
