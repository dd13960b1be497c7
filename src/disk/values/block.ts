/**
 * A block of stored revisions: the unit that is checksummed, read and cached.
 *
 *     block   checksum 4 | bytes of its rows 4 | rows
 *     row     main, low 4 | main, high 21 bits, and the top bit for a tombstone 4 | sub 4 | length 4 | value
 *
 * A compressed file begins with two copies of its dictionary. Those, and each block that compresses, are stored as:
 *
 *     packed  checksum 4 | bytes after this field, with the top bit set 4 | uncompressed bytes 4 | see `migrations/lz.ts`
 *
 * In a block above `blockBytesMax`, each value is compressed by itself, so that a read unpacks only what it needs:
 *
 *     packed row  the row's header 16 | compressed bytes 4 | see `migrations/lz.ts`
 *
 * Numbers are little-endian. The checksum (CRC-32C) covers everything after it. Revisions ascend within a block.
 */

import { type ByteView, byteView } from '../../base/byte-view.js';
import { type Bytes, concatBytes, joinHalves, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { Work } from '../../base/tasks/work.js';
import { Writer } from '../../wire/proto/writer.js';
import { checksum } from '../checksum.js';
import type { Io, OpenFile } from '../io.js';
import { Compressor, Decompressor } from '../migrations/lz.js';

export const blockHeaderBytes = 8;
export const rowHeaderBytes = 16;
/** Maximum size of a block. Only a block with a single row may be larger. */
export const blockBytesMax = 4096;
/**
 * In a compressed file, a block may have `bytesMax` until it has `rowsMax` rows, because fewer blocks need less index
 * memory. A block with more rows is unpacked as a whole for each read, so it is kept small: it should take about
 * `storedBytes` on disk, beside which its header and its index entry add an eighth.
 */
export const packedBlock = { bytesMax: 12 << 10, rowsMax: 4, storedBytes: 288, wholeBytesMin: 1024 };
/** The size limit of a block. It exceeds any request, so a larger length means that the header is damaged. */
const blockBytesLimit = 1 << 30;
const packedHeaderBytes = 12;
const packedRowHeaderBytes = rowHeaderBytes + 4;
const sectorBytes = 4096;
const packedBit = 0x8000_0000;
const tombstoneBit = 0x8000_0000;
const highMask = 0x1f_ffff;
const twoPow32 = 0x1_0000_0000;

const emptyView = byteView(noBytes);
const decompressor = new Decompressor();

/** The length of the stored block whose header is at `start`. */
export const storedBytesAt = (view: DataView, start: number): number =>
  blockHeaderBytes + (view.getUint32(start + 4, true) % packedBit);

/** Whether the length and the checksum of a stored block match its bytes. */
export const isIntact = ({ bytes, view }: ByteView, start: number, end: number): boolean =>
  end - start >= packedHeaderBytes &&
  storedBytesAt(view, start) === end - start &&
  checksum(bytes, start + 4, end, 0) === view.getUint32(start, true);

/** The block's uncompressed size, or -1 if it is not compressed. */
const unpackedBytesAt = ({ view }: ByteView, start: number): number =>
  view.getUint32(start + 4, true) < packedBit ? -1 : view.getUint32(start + 8, true);

let packBuffer = emptyView;

/** Wraps compressed data in a packed block. The result is valid until the next call. */
function pack(data: Bytes, unpackedBytes: number, lengthMin = 0): Bytes {
  const length = Math.max(lengthMin, packedHeaderBytes + data.length);
  if (packBuffer.bytes.length < length) packBuffer = byteView(new Uint8Array(2 * length));
  const [bytes, { view }] = [packBuffer.bytes.subarray(0, length).fill(0, data.length), packBuffer];
  bytes.set(data, packedHeaderBytes);
  view.setUint32(4, packedBit + bytes.length - blockHeaderBytes, true);
  view.setUint32(8, unpackedBytes, true);
  view.setUint32(0, checksum(bytes, 4, bytes.length, 0), true);
  return bytes;
}

const packedRows = new Writer(blockBytesMax);

/** Compresses each row's value separately. The result is valid until the next call. */
function compressEachRow(rows: Bytes, compressor: Compressor): Bytes {
  const { view } = byteView(rows);
  packedRows.reset();
  for (let row = 0, end = 0; row < rows.length; row = end) {
    end = row + rowHeaderBytes + view.getUint32(row + 12, true);
    addPackedRow(rows, row, compressor.compress(rows.subarray(row + rowHeaderBytes, end)));
  }
  return packedRows.bytes.subarray(0, packedRows.at);
}

function addPackedRow(rows: Bytes, row: number, data: Bytes): void {
  packedRows.raw(rows, row, row + rowHeaderBytes);
  for (let shift = 0; shift < 32; shift += 8) packedRows.byte((data.length >>> shift) & 0xff);
  packedRows.raw(data, 0, data.length);
}

/**
 * Compresses a block if that shrinks it. The result is valid until the next call. A repair passes `lengthMin`, so that
 * a recreated block is padded to the length of the damaged one.
 */
export function packBlock(uncompressed: Bytes, compressor: Compressor, lengthMin = 0): Bytes {
  const rows = uncompressed.subarray(blockHeaderBytes);
  const data = uncompressed.length > blockBytesMax ? compressEachRow(rows, compressor) : compressor.compress(rows);
  return packIfSmaller(uncompressed, data, lengthMin);
}

/** Like `packBlock`, for a block above `blockBytesMax` with a single row. */
export function* packBlockInSlices(uncompressed: Bytes, compressor: Compressor, sliceBytes: number): Work<Bytes> {
  const data = yield* compressor.compressInSlices(uncompressed.subarray(blockHeaderBytes + rowHeaderBytes), sliceBytes);
  packedRows.reset();
  addPackedRow(uncompressed, blockHeaderBytes, data);
  return packIfSmaller(uncompressed, packedRows.bytes.subarray(0, packedRows.at), 0);
}

function packIfSmaller(uncompressed: Bytes, data: Bytes, lengthMin: number): Bytes {
  const packed = pack(data, uncompressed.length - blockHeaderBytes, lengthMin);
  return packed.length < uncompressed.length || packed.length === lengthMin ? packed : uncompressed;
}

/** Encodes two copies of the dictionary, padded so that they share no sector. */
export function encodeDictionary(dictionary: Bytes): Bytes {
  const data = new Compressor(noBytes).compress(dictionary);
  const copy = pack(data, dictionary.length, sectorBytes * Math.ceil((packedHeaderBytes + data.length) / sectorBytes));
  return concatBytes([copy, copy]);
}

/** Reads both copies of a file's dictionary. Throws only if both reads fail, as one may be on a bad sector. */
export function readDictionaryBytes(file: OpenFile, length: number): Bytes {
  const head = new Uint8Array(length);
  const failures: unknown[] = [];
  for (let at = 0; at < length; at += length / 2) {
    try {
      file.readNow(head, at, length / 2, at);
    } catch (cause) {
      if (failures.push(cause) === 2) throw cause;
    }
  }
  return head;
}

/** Decodes the dictionary from `head`, the bytes before a file's first block. Undefined if neither copy is intact. */
export function dictionaryIn(head: Bytes): ByteView | undefined {
  const [stored, half] = [byteView(head), head.length >>> 1];
  const start = [0, half].find((at) => isIntact(stored, at, at + half));
  if (start === undefined) return undefined;
  const length = unpackedBytesAt(stored, start);
  if (length < 0 || length > blockBytesLimit) return undefined;
  const dictionary = byteView(new Uint8Array(length));
  return decompressor.open(stored, start + packedHeaderBytes, start + half).fill(dictionary, 0, length, emptyView)
    ? dictionary
    : undefined;
}

/** The values of a block that have not been unpacked yet. */
interface PackedValues {
  readonly stored: ByteView;
  readonly dictionary: ByteView;
  /** For each row, where its compressed value begins in `stored`, or 0 once it is unpacked. */
  readonly starts: number[];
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

  /** The current row, including its header. */
  rowBytes(): Bytes {
    return this.bytes.subarray(this.row, this.row + rowHeaderBytes + this.value().length);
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
   * Opens a block in its stored form. Returns false if it is damaged, or needs a dictionary that is missing. If
   * `damageError` is given, large values are unpacked lazily, so `stored` must not change, and reading a corrupt value
   * throws that error.
   */
  openStored(
    stored: ByteView,
    start: number,
    end: number,
    dictionary: ByteView | undefined,
    damageError?: () => Error,
  ): boolean {
    this.#packed = undefined;
    if (!isIntact(stored, start, end)) return false;
    const length = blockHeaderBytes + unpackedBytesAt(stored, start);
    if (length < blockHeaderBytes) this.open(stored.bytes, stored.view, start, end);
    else {
      if (dictionary === undefined || length > blockBytesLimit) return false;
      if (this.#unpacked.bytes.length < length)
        this.#unpacked = byteView(new Uint8Array(Math.max(length, packedBlock.bytesMax)));
      this.open(this.#unpacked.bytes, this.#unpacked.view, 0, length);
      if (length > blockBytesMax)
        return this.#openRows({ stored, dictionary, starts: [], damageError }, start + packedHeaderBytes, end);
      if (
        !decompressor
          .open(stored, start + packedHeaderBytes, end)
          .fill(this.#unpacked, blockHeaderBytes, length, dictionary)
      )
        return false;
    }
    let { row } = this;
    while (row + rowHeaderBytes <= this.end) row += rowHeaderBytes + this.#view.getUint32(row + 12, true);
    return row === this.end;
  }

  /** Opens a block whose values are compressed one by one: copies the row headers, and notes where each value is. */
  #openRows(packed: PackedValues, start: number, end: number): boolean {
    const { view } = packed.stored;
    this.#packed = packed;
    for (let at = start; this.hasRow; this.next()) {
      if (at + packedRowHeaderBytes > end || this.row + rowHeaderBytes > this.end) return false;
      for (let i = 0; i < rowHeaderBytes; i += 4) this.#view.setInt32(this.row + i, view.getInt32(at + i));
      packed.starts.push(at + packedRowHeaderBytes);
      at += packedRowHeaderBytes + view.getUint32(at + rowHeaderBytes, true);
      if (at > end || this.row + rowHeaderBytes + this.valueLength > this.end) return false;
      if (packed.damageError === undefined && !this.#unpackValue()) return false;
    }
    this.#rewind();
    return true;
  }

  /** Unpacks the current row's value incrementally. If it is corrupt, the later call to `value` reports that. */
  *unpackInSlices(sliceBytes: number): Work<void> {
    if (this.#packed === undefined || this.bytes !== this.#unpacked.bytes) return;
    const { stored, dictionary, starts } = this.#packed;
    const start = starts[this.position] ?? 0;
    if (start === 0) return;
    const from = this.row + rowHeaderBytes;
    const target = { output: this.#unpacked, start: from, end: from + this.valueLength, dictionary };
    // Use a private decompressor, because other reads use the shared one between slices.
    const ownDecompressor = new Decompressor().open(stored, start, start + stored.view.getUint32(start - 4, true));
    if (yield* ownDecompressor.fillInSlices(target, sliceBytes)) starts[this.position] = 0;
  }

  /** Unpacks the current row's value if necessary. Returns false if it is invalid. */
  #unpackValue(): boolean {
    if (this.#packed === undefined || this.bytes !== this.#unpacked.bytes) return true;
    const { stored, dictionary, starts } = this.#packed;
    const start = starts[this.position] ?? 0;
    if (start === 0) return true;
    const from = this.row + rowHeaderBytes;
    decompressor.open(stored, start, start + stored.view.getUint32(start - 4, true));
    if (!decompressor.fill(this.#unpacked, from, from + this.valueLength, dictionary)) return false;
    starts[this.position] = 0;
    return true;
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
  readonly #bytesMax: number;
  /** The limit of a block that has few rows. */
  readonly #fewRowsBytesMax: number;
  #freeSlabs: ArrayBufferLike[] = [];

  /** For blocks that will be compressed, `wholeBytes` limits those that have many rows. */
  constructor(slabBytes: number, { scaled }: Pick<Io, 'scaled'> = { scaled: (bytes) => bytes }, wholeBytes?: number) {
    this.#bytesMax = scaled(wholeBytes ?? blockBytesMax);
    this.#fewRowsBytesMax = scaled(wholeBytes === undefined ? blockBytesMax : packedBlock.bytesMax);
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
    const bytesMax = this.rows < packedBlock.rowsMax ? this.#fewRowsBytesMax : this.#bytesMax;
    return this.end + rowBytes <= this.slab.length && (this.isEmpty || this.length + rowBytes <= bytesMax);
  }

  /** Ensures capacity for a row of this length. The current block must be empty. */
  begin(valueLength: number): void {
    check(this.isEmpty, 'a block lies within one slab');
    if (this.fits(valueLength)) return;
    const sizeBytes = Math.max(this.#slabBytes, blockHeaderBytes + rowHeaderBytes + valueLength);
    const spare = sizeBytes === this.#slabBytes ? this.#freeSlabs.pop() : undefined;
    // Wrap reused memory in a new array. `Block.reopen` identifies a block by its array and its start, so it would
    // otherwise take a new block for the old one at the same place, and keep a cursor that points into the wrong row.
    this.slab = new Uint8Array(spare ?? new ArrayBuffer(sizeBytes));
    this.view = new DataView(this.slab.buffer);
    this.start = 0;
    this.end = blockHeaderBytes;
  }

  /** Recycles slabs whose blocks have all been written. The free list is first halved, keeping at least four. */
  reuse(slabs: readonly Bytes[]): void {
    const usable = slabs.filter((slab) => slab !== this.slab && slab.length === this.#slabBytes);
    this.#freeSlabs = [
      ...this.#freeSlabs.slice(0, Math.max(4, this.#freeSlabs.length >> 1)),
      ...usable.map(({ buffer }) => buffer),
    ];
  }

  add(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    const { view } = this;
    const at = this.end;
    const high = Math.floor(main / twoPow32);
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

  /** Adds the checksum to the current block and starts the next one directly after it. */
  finish(): void {
    this.view.setUint32(this.start + 4, this.length - blockHeaderBytes, true);
    this.view.setUint32(this.start, checksum(this.slab, this.start + 4, this.end, 0), true);
    this.start = this.end;
    this.end += blockHeaderBytes;
    this.rows = 0;
  }
}
