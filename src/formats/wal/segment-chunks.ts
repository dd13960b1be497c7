/**
 * Reads the records of a segment a chunk at a time. The caller does the I/O, sync or async: it reads at `offset`, at
 * least `frameBytes` if the file has them, and passes the bytes to `feed`.
 */
import type { Bytes } from '../../base/bytes.js';
import { frameBytesAt, type SegmentReader } from './segment-reader.js';

/** `more`: the chunk is used up. `end`: no frame begins at `offset`. `unreadable`: `reader.end` says why. */
export type ChunkStep = 'record' | 'more' | 'end' | 'unreadable';

export class SegmentChunks {
  /** Where the next frame begins in the file. */
  offset = 0;
  /** Where the record that `reader` has just read begins. */
  recordOffset = 0;
  /** The size of the frame at `offset` if the last chunk ended inside it, and otherwise 0. A damaged one may be huge. */
  frameBytes = 0;

  constructor(readonly reader: SegmentReader) {}

  feed(chunk: Bytes): void {
    this.reader.moveTo(chunk, 0);
    this.frameBytes = 0;
  }

  next(): ChunkStep {
    const { reader } = this;
    const frameBytes = frameBytesAt(reader.bytes, reader.offset);
    if (frameBytes === 0) return reader.offset === 0 ? 'end' : 'more';
    if (reader.offset + frameBytes > reader.length) {
      this.frameBytes = frameBytes;
      return 'more';
    }
    if (!reader.next()) return 'unreadable';
    this.recordOffset = this.offset;
    this.offset += frameBytes;
    return 'record';
  }
}
