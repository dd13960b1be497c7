/**
 * Reads the records of the member's log while it is being written.
 *
 * Rule: the caller requests only records that are known to be durable. So a record that cannot be read is not a write
 * in progress, and the end of a segment is final.
 */

import { closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { checksum } from '../../disk/checksum.js';
import { codeOf } from '../../disk/platform.js';
import { parseSegmentName, type SegmentName } from '../../formats/wal/format.js';
import { SegmentChunks } from '../../formats/wal/segment-chunks.js';
import { SegmentReader } from '../../formats/wal/segment-reader.js';
import { BackupError } from '../errors.js';

/** The required entries are missing from the log. */
export class LogGap extends BackupError {
  override readonly name = 'LogGap';
}

type Segment = SegmentName & { readonly name: string };

const chunkBytesMin = 16 << 10;
const chunkBytesMax = 256 << 10;

export class SegmentRecords {
  readonly #folder: string;
  #segment: Segment;
  #chunks = new SegmentChunks(new SegmentReader(checksum));
  /** The length of the current chunk. 0 if there is none, or if it must not be used. */
  #chunkBytes = 0;

  /** Starts at the segment that contains entry `index`. */
  constructor(folder: string, index: number) {
    this.#folder = folder;
    const segment = this.#segments().findLast(({ firstIndex }) => firstIndex <= index);
    if (segment === undefined) throw new LogGap(`the log no longer has entry ${index}`);
    this.#segment = segment;
  }

  /** Discards read-ahead data, which may predate the latest writes. */
  refresh(): void {
    this.#chunkBytes = 0;
  }

  /** Returns a reader that is at the next record. The record's data is never overwritten. */
  next(): SegmentReader {
    for (;;) {
      if (this.#chunkBytes === 0) this.#load();
      const step = this.#chunks.next();
      if (step === 'record') return this.#chunks.reader;
      if (step === 'unreadable') throw this.#damaged();
      if (step === 'more') this.#load();
      else this.#nextSegment();
    }
  }

  #nextSegment(): void {
    const following = this.#segments().find(({ sequence }) => sequence === this.#segment.sequence + 1);
    if (following === undefined) throw new LogGap(`the log ends early, after ${this.#segment.name}`);
    this.#segment = following;
    this.#chunks = new SegmentChunks(new SegmentReader(checksum));
    this.refresh();
  }

  #load(): void {
    const { offset, frameBytes } = this.#chunks;
    const readBytes = Math.max(frameBytes, chunkBytesMin, Math.min(4 * this.#chunkBytes, chunkBytesMax));
    // The file is not kept open, because Windows could then not rename or remove its folder.
    const file = this.#open();
    try {
      // Cap the length, so that a corrupt one cannot cause a huge allocation.
      const chunk = new Uint8Array(Math.min(readBytes, Math.max(0, fstatSync(file).size - offset)));
      this.#chunkBytes = readSync(file, chunk, 0, chunk.length, offset);
      if (this.#chunkBytes < frameBytes) throw this.#damaged();
      this.#chunks.feed(chunk.subarray(0, this.#chunkBytes));
    } finally {
      closeSync(file);
    }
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
    return new LogGap(`the log is damaged at byte ${this.#chunks.offset} of ${this.#segment.name}`);
  }
}
