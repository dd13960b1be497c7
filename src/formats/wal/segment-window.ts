/** Reads segments through a small buffer, because a full segment takes a quarter of a small member's memory. */

import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Disk, DiskFile } from './disk.js';
import { type ChunkStep, SegmentChunks } from './segment-chunks.js';
import { lastWritten, type SegmentReader } from './segment-reader.js';

type Source = Pick<Disk, 'read' | 'readInto' | 'isZero'>;

export class SegmentWindow {
  readonly #disk: Source;
  readonly #windowBytes: number;
  #buffer = noBytes;
  #fileBytes = 0;

  /** `windowBytes` is a multiple of 8. */
  constructor(disk: Source, windowBytes = 1 << 20) {
    this.#disk = disk;
    this.#windowBytes = windowBytes;
  }

  /**
   * Lets `reader` read each record of a segment, and yields the record's offset. Afterwards, `reader` has the segment's
   * `end` and `length`.
   */
  *records(path: string, reader: SegmentReader, isLast: boolean): Generator<number, void> {
    reader.open(noBytes, 0, isLast);
    const chunks = new SegmentChunks(reader);
    let step: ChunkStep;
    do {
      chunks.feed(this.#read(path, chunks.offset, Math.max(this.#windowBytes, chunks.frameBytes)));
      for (step = chunks.next(); step === 'record'; step = chunks.next()) yield chunks.recordOffset;
    } while (step === 'more' && chunks.offset + chunks.frameBytes <= this.#fileBytes);
    let { offset } = chunks;
    // Distinguishing a torn write from damage needs the rest of the file.
    const rest = this.#restOf(path, offset);
    if (rest === undefined) return reader.endInZeroes(offset, this.#fileBytes);
    reader.moveTo(rest, offset);
    for (; reader.next(); offset = reader.offset) yield offset;
  }

  /** Copies the first `length` bytes of a segment. */
  copy(path: string, to: DiskFile, length: number): void {
    for (let at = 0; at < length; at += this.#windowBytes) {
      const bytes = this.#read(path, at, Math.min(this.#windowBytes, length - at));
      to.writeNow(bytes, bytes.length, at);
    }
  }

  /**
   * Returns the file with only the bytes from `offset` on filled in, or undefined if those are all zero. The untouched
   * pages of the buffer take no memory.
   */
  #restOf(path: string, offset: number): Bytes | undefined {
    const fileBytes = this.#fileBytes;
    let file: Bytes | undefined;
    for (let at = offset; at < fileBytes; at += this.#windowBytes) {
      const bytes = this.#read(path, at, Math.min(this.#windowBytes, fileBytes - at));
      const written = this.#disk.isZero?.(bytes) ? 0 : lastWritten(bytes, 0, bytes.length);
      if (written === 0) continue;
      file ??= new Uint8Array(fileBytes);
      file.set(bytes.subarray(0, written), at);
    }
    return file;
  }

  /** Reads `length` bytes, or fewer at the end of the file. The result is valid until the next read. */
  #read(path: string, offset: number, length: number): Bytes {
    if (this.#disk.readInto === undefined) {
      ({ bytes: this.#buffer, length: this.#fileBytes } = this.#disk.read(path, this.#buffer));
      return this.#buffer.subarray(offset, Math.min(offset + length, this.#fileBytes));
    }
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(length);
    this.#fileBytes = this.#disk.readInto(path, this.#buffer.subarray(0, length), offset);
    return this.#buffer.subarray(0, Math.max(0, Math.min(length, this.#fileBytes - offset)));
  }
}
