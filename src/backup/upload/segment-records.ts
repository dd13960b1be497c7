/**
 * Reads the records of the member's log while it is being written. `SegmentReader` cannot, because it needs a complete
 * file.
 *
 * Rule: the caller asks only for records that are known to be durable. So a record that cannot be read is not a write
 * in progress, and the end of a segment is final.
 */
import { closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { checksum } from '../../disk/checksum.js';
import { codeOf } from '../../disk/platform.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { frameHeaderBytes, parseSegmentName, recordType, type SegmentName } from '../../wire/wal/format.js';
import { BackupError } from '../errors.js';

/** The required entries are missing from the log. */
export class LogGap extends BackupError {
  override readonly name = 'LogGap';
}

type Segment = SegmentName & { readonly name: string };

const chunkBytesMin = 16 << 10;
const chunkBytesMax = 256 << 10;
const recordBytesMax = 1 << 30;

export class SegmentRecords {
  /** The record that was read last. Its data is `bytes[start, end)`, which is never overwritten. */
  type = 0;
  bytes: Bytes = noBytes;
  start = 0;
  end = 0;
  readonly #folder: string;
  readonly #reader = new Reader();
  #segment: Segment;
  /** The offset in the segment at which `bytes` starts. */
  #chunkOffset = 0;
  /** The offset of the next record. */
  #offset = 0;
  #sum = 0;

  /** Starts at the segment that contains entry `index`. */
  constructor(folder: string, index: number) {
    this.#folder = folder;
    const segment = this.#segments().findLast(({ firstIndex }) => firstIndex <= index);
    if (segment === undefined) throw new LogGap(`the log no longer has entry ${index}`);
    this.#segment = segment;
  }

  /** Discards read-ahead data, which may predate the latest writes. */
  refresh(): void {
    this.bytes = noBytes;
  }

  next(): void {
    for (let length = this.#frameLength(); ; length = this.#frameLength()) {
      if (length > 0) return this.#readRecord(length);
      const following = this.#segments().find(({ sequence }) => sequence === this.#segment.sequence + 1);
      if (following === undefined) throw new LogGap(`the log ends early, after ${this.#segment.name}`);
      this.#segment = following;
      this.#offset = 0;
      this.refresh();
    }
  }

  /** The length of the next frame, or 0 at the end of the segment. */
  #frameLength(): number {
    const at = this.#load(frameHeaderBytes);
    let length = 0;
    if (at >= 0) for (let i = 6; i >= 0; i--) length = length * 256 + (this.bytes[at + i] ?? 0);
    return length;
  }

  #readRecord(length: number): void {
    const at = length > recordBytesMax ? -1 : this.#load(frameHeaderBytes + length);
    if (at < 0) throw this.#damaged();
    const reader = this.#reader;
    let recorded = 0;
    this.type = this.start = this.end = 0;
    reader.open(this.bytes, at + frameHeaderBytes, at + frameHeaderBytes + length);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === 0x08) this.type = reader.uint64();
      else if (tag === 0x10) recorded = reader.varint() ? reader.lo : 0;
      else if (tag !== 0x1a) reader.skip(tag);
      else {
        this.end = reader.bytesField();
        this.start = reader.fieldStart;
      }
    }
    if (reader.failure !== decodeFailure.none) throw this.#damaged();
    this.#sum = this.type === recordType.crc ? recorded : checksum(this.bytes, this.start, this.end, this.#sum);
    if (this.#sum !== recorded) throw this.#damaged();
    this.#offset += frameHeaderBytes + length + (-length & 7);
  }

  /** Buffers the requested number of bytes of the next record. Returns its offset in `bytes`, or -1 at end of file. */
  #load(count: number): number {
    const at = this.#offset - this.#chunkOffset;
    if (at >= 0 && at + count <= this.bytes.length) return at;
    const wanted = Math.max(count, chunkBytesMin, Math.min(4 * this.bytes.length, chunkBytesMax));
    // The file is not kept open, because Windows could then not rename or remove its folder.
    const file = this.#open();
    try {
      // Cap the length, so that a corrupt one cannot cause a huge allocation.
      const chunk = new Uint8Array(Math.min(wanted, Math.max(0, fstatSync(file).size - this.#offset)));
      this.bytes = chunk.subarray(0, readSync(file, chunk, 0, chunk.length, this.#offset));
    } finally {
      closeSync(file);
    }
    this.#chunkOffset = this.#offset;
    return this.bytes.length < count ? -1 : 0;
  }

  #open(): number {
    try {
      return openSync(join(this.#folder, this.#segment.name), 'r');
    } catch (cause) {
      throw codeOf(cause) === 'ENOENT' ? new LogGap(`the log no longer has ${this.#segment.name}`) : cause;
    }
  }

  #segments(): Segment[] {
    return readdirSync(this.#folder)
      .sort()
      .flatMap((name) => {
        const parsed = parseSegmentName(name);
        return parsed === undefined ? [] : [{ ...parsed, name }];
      });
  }

  #damaged(): LogGap {
    return new LogGap(`the log is damaged at byte ${this.#offset} of ${this.#segment.name}`);
  }
}
