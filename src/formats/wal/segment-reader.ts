/**
 * Reads a segment frame by frame and reports how it ends: clean, torn or damaged.
 *
 * A write that was in flight when the power failed is *torn*. Any of its sectors may be missing, and a missing sector
 * reads as zeroes, because segments are preallocated with zeroes. The write was never acknowledged, so it may be cut
 * off. Everything else that cannot be read is *damage*, and may have been acknowledged. An end is torn only if all of
 * this holds:
 *
 * - It is in the last segment, because the write before a new segment has always completed.
 * - A sector of the frame contains only zeroes, or the file ends inside the frame. This is etcd's rule.
 * - No record starts far past it, because a hole in the middle of the log is not a torn write. The length of the rest
 * proves nothing, since a single entry may be large.
 * - The length in the frame's header agrees with the record's own lengths. etcd would mistake a flipped bit in that
 * length for a torn write.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { type Checksum, frameHeaderBytes, recordType, sectorBytes } from './format.js';
import { frameBeginsIn } from './frame-search.js';

/** How a segment ends. `offset` is the end of the last valid record. */
export type SegmentEnd =
  | { readonly kind: 'clean'; readonly offset: number }
  | { readonly kind: 'torn'; readonly offset: number; readonly writtenTo: number }
  | { readonly kind: 'damaged'; readonly offset: number; readonly writtenTo: number; readonly reason: string };

/** The last record of a write that can be torn starts within this many bytes. The record itself may be longer. */
export const tornBytesMax = 4 << 20;

/** The CRC and metadata records. They are durable before the segment is renamed, so a missing one is damage. */
const headRecords = 2;

export class SegmentReader {
  /** The running checksum of all data so far. */
  crc: number;
  bytes: Bytes = new Uint8Array(0);
  length = 0;
  last = false;
  /** The end of the last valid record. */
  offset = 0;
  /** Type of the record that was read. Its data is `bytes[dataStart, dataEnd)`. */
  type = 0;
  dataStart = 0;
  dataEnd = 0;
  end: SegmentEnd | undefined;

  #recordCrc = 0;
  #recordsRead = 0;
  readonly #reader = new Reader();

  constructor(
    readonly checksum: Checksum,
    crc = 0,
  ) {
    this.crc = crc;
  }

  /** `bytes[0, length)` is the entire file. `last` is true when no segment follows. */
  open(bytes: Bytes, length: number, last: boolean): void {
    this.bytes = bytes;
    this.length = length;
    this.last = last;
    this.offset = 0;
    this.end = undefined;
    this.#recordsRead = 0;
  }

  /** Switches to another buffer of the same segment. The next frame is at `offset` in `bytes`. */
  moveTo(bytes: Bytes, offset: number): void {
    this.bytes = bytes;
    this.length = bytes.length;
    this.offset = offset;
    this.end = undefined;
  }

  /** Ends the segment at `offset`. The caller has verified that `[offset, length)` is all zeroes. */
  endInZeroes(offset: number, length: number): void {
    this.moveTo(noBytes, offset);
    this.#endHere(offset);
    this.length = length;
  }

  /** Reads the next record. Returns false at the end of the segment and sets `end`. */
  next(): boolean {
    check(this.end === undefined, 'nothing is read past the end of a segment');
    const { bytes, offset, length } = this;
    if (offset + frameHeaderBytes > length) return this.#endHere(length);
    const frameLength = this.#frameLength();
    if (frameLength === 0) return this.#endHere(length);
    const padding = -frameLength & 7;
    const start = offset + frameHeaderBytes;
    const stop = start + frameLength + padding;
    // A header lies within one sector, so it is never torn.
    if (bytes[offset + 7] !== (padding === 0 ? 0 : 0x80 | padding))
      return this.#damaged(length, 'a frame has no sound length');
    if (stop > length)
      return this.#tornOrDamaged(stop, `unexpected EOF: [wal] max entry size limit exceeded when reading`);
    if (!this.#decode(start, start + frameLength)) return this.#tornOrDamaged(stop, 'the record is not well formed');
    if (this.type === recordType.crc) {
      // A reader that starts with this segment has no checksum yet and adopts the recorded one.
      if (this.crc !== 0 && this.crc !== this.#recordCrc) return this.#tornOrDamaged(stop, 'wal: crc mismatch');
      this.crc = this.#recordCrc;
    } else {
      const crc = this.checksum(bytes, this.dataStart, this.dataEnd, this.crc);
      if (crc !== this.#recordCrc) return this.#tornOrDamaged(stop, this.#crcMismatchText(crc));
      this.crc = crc;
    }
    this.offset = stop;
    this.#recordsRead++;
    return true;
  }

  #crcMismatchText(crc: number): string {
    return `walpb: crc mismatch: expected: ${this.#recordCrc.toString(16)} computed: ${crc.toString(16)}`;
  }

  /** The length in the first seven bytes of the header. */
  #frameLength(): number {
    const { bytes, offset } = this;
    let length = 0;
    for (let i = 6; i >= 0; i--) length = length * 256 + (bytes[offset + i] as number);
    return length;
  }

  #decode(start: number, stop: number): boolean {
    const reader = this.#reader;
    reader.open(this.bytes, start, stop);
    this.type = 0;
    this.#recordCrc = 0;
    this.dataStart = stop;
    this.dataEnd = stop;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag())
      switch (tag) {
        case 0x08:
          this.type = reader.uint64();
          break;
        case 0x10:
          this.#recordCrc = reader.varint() ? reader.lo : 0;
          break;
        case 0x1a:
          this.dataEnd = reader.bytesField();
          this.dataStart = reader.fieldStart;
          break;
        default:
          reader.skip(tag);
      }
    return reader.failure === decodeFailure.none;
  }

  /** Handles a zero-length frame, which is a clean end only if the rest of the file is zeroes. */
  #endHere(length: number): boolean {
    const { offset } = this;
    const writtenTo = lastWritten(this.bytes, offset, length);
    if (this.#recordsRead < headRecords) return this.#damaged(writtenTo, 'a segment without its head');
    if (writtenTo === offset) this.end = { kind: 'clean', offset };
    else if (!this.last) return this.#damaged(writtenTo, 'found zeroes instead of a record');
    else if (!this.#fitsOneWrite(offset, writtenTo))
      return this.#damaged(writtenTo, `zeroes before ${writtenTo - offset} bytes of records`);
    else this.end = { kind: 'torn', offset, writtenTo };
    return false;
  }

  /** Classifies the unreadable frame at `offset`. According to its header, it ends at `stop`. */
  #tornOrDamaged(stop: number, reason: string): boolean {
    const { bytes, offset, length } = this;
    const writtenTo = lastWritten(bytes, offset, length);
    const frameEnd = Math.min(stop, length);
    const missing = stop > length || hasZeroSector(bytes, offset + frameHeaderBytes, frameEnd);
    const oneWrite = this.#fitsOneWrite(frameEnd, writtenTo);
    if (!this.last || this.#recordsRead < headRecords || !missing || !oneWrite || !this.#lengthAgrees(frameEnd))
      return this.#damaged(writtenTo, reason);
    this.end = { kind: 'torn', offset, writtenTo };
    return false;
  }

  #fitsOneWrite(start: number, writtenTo: number): boolean {
    return !frameBeginsIn(this.bytes, start + tornBytesMax, writtenTo, this.length);
  }

  /** Returns false when the record's own lengths are readable and contradict the header. */
  #lengthAgrees(frameEnd: number): boolean {
    const { bytes, offset } = this;
    const start = offset + frameHeaderBytes;
    const reader = this.#reader;
    reader.open(bytes, start, Math.min(frameEnd, start + 20));
    if (reader.tag() !== 0x08 || reader.uint64() === 0 || reader.tag() !== 0x10 || !reader.varint()) return true;
    const tagAt = reader.at;
    if (reader.tag() !== 0x1a || !reader.varint()) return true;
    // The next sector may be missing.
    if (Math.floor(tagAt / sectorBytes) !== Math.floor((reader.at - 1) / sectorBytes)) return true;
    return reader.at + reader.lo - start === this.#frameLength();
  }

  #damaged(writtenTo: number, reason: string): boolean {
    this.end = { kind: 'damaged', offset: this.offset, writtenTo, reason };
    return false;
  }
}

/** The size of a frame with header and padding. 0 if its length is 0, or if there is no complete header. */
export function frameBytesAt(bytes: Bytes, offset: number): number {
  if (offset + frameHeaderBytes > bytes.length) return 0;
  let length = 0;
  for (let i = 6; i >= 0; i--) length = length * 256 + (bytes[offset + i] as number);
  return length === 0 ? 0 : frameHeaderBytes + Math.ceil(length / 8) * 8;
}

/** The position after the last non-zero byte of `bytes[start, end)`, or `start` when all are zero. */
export function lastWritten(bytes: Bytes, start: number, end: number): number {
  if (start >= end) return end;
  let at = end;
  // Compares four bytes at a time where alignment allows it, because this skips the unused rest of a preallocated
  // segment.
  while (at > start && (bytes.byteOffset + at) % 4 !== 0) if (bytes[--at] !== 0) return at + 1;
  let words = Math.floor((at - start) / 4);
  const view = new Int32Array(bytes.buffer, bytes.byteOffset + at - words * 4, words);
  at -= words * 4;
  words = endOfNonZeroWords(view);
  at += words * 4;
  while (at > start && bytes[at - 1] === 0) at--;
  return at;
}

/** The position after the last non-zero word. */
function endOfNonZeroWords(view: Int32Array): number {
  let end = view.length;
  for (; end >= 4; end -= 4) {
    const high = (view[end - 1] as number) | (view[end - 2] as number);
    if ((high | (view[end - 3] as number) | (view[end - 4] as number)) !== 0) break;
  }
  while (end > 0 && view[end - 1] === 0) end--;
  return end;
}

/** Whether `bytes[start, end)` contains a sector, or the part of one at either end, that is all zeroes. */
function hasZeroSector(bytes: Bytes, start: number, end: number): boolean {
  for (let at = start; at < end;) {
    const stop = Math.min(at - (at % sectorBytes) + sectorBytes, end);
    if (lastWritten(bytes, at, stop) === at) return true;
    at = stop;
  }
  return false;
}
