/**
 * Reads committed entries back from the log while it is being written, a chunk at a time and without blocking.
 *
 * The log also holds entries that were replaced later. The caller knows the term of each committed entry, and two
 * entries with the same index and term are the same (thesis 3.5), so all others are skipped.
 */
import type { Bytes } from '../../base/bytes.js';
import { decodeEntry } from '../raftpb/codec.js';
import type { Entry } from '../raftpb/types.js';
import type { Segment } from './directory.js';
import { type Checksum, recordType } from './format.js';
import { frameBytesAt, SegmentReader } from './segment-reader.js';

export interface LogFiles {
  readonly checksum: Checksum;
  /** Oldest first. */
  segments(): readonly Segment[];
  /** Calls `done` in a later turn, with the text of an error or with new memory. It is shorter if the file ends. */
  read(segment: Segment, offset: number, length: number, done: (bytes: Bytes | string) => void): void;
}

export interface EntryReaderOptions {
  readonly files: LogFiles;
  readonly chunkBytes: number;
  /** Whether this is the committed entry at its index. */
  isCommitted(entry: Entry): boolean;
}

export class EntryReader {
  /** The index of the next entry to return. */
  next: number;
  readonly #options: EntryReaderOptions;
  readonly #records: SegmentReader;
  #sequence: number | undefined;
  #offset = 0;
  /** The size of the frame at `#offset`, if the last chunk ended inside it. */
  #frameBytes = 0;

  constructor(first: number, options: EntryReaderOptions) {
    this.next = first;
    this.#options = options;
    this.#records = new SegmentReader(options.files.checksum);
    this.#sequence = options.files.segments().findLast(({ firstIndex }) => firstIndex <= first)?.sequence;
  }

  /**
   * Reads one chunk, and passes on its entries up to `last`, or the text of an error. There may be none in it. `last`
   * must be durable, so that no record is parsed while it is written.
   */
  read(last: number, done: (entries: Entry[] | string) => void): void {
    const { files, chunkBytes } = this.#options;
    const segment = files.segments().find(({ sequence }) => sequence === this.#sequence);
    if (segment === undefined) return done(`no segment has entry ${this.next}`);
    files.read(segment, this.#offset, Math.max(chunkBytes, this.#frameBytes), (chunk) => {
      if (typeof chunk === 'string') return done(chunk);
      done(this.#parse(chunk, segment, last) ?? `${segment.name} is damaged after byte ${this.#offset}`);
    });
  }

  #parse(chunk: Bytes, segment: Segment, last: number): Entry[] | undefined {
    if (chunk.length < this.#frameBytes) return undefined;
    const records = this.#records;
    const entries: Entry[] = [];
    records.open(chunk, chunk.length, false);
    this.#frameBytes = 0;
    while (this.next <= last) {
      const frameBytes = frameBytesAt(chunk, records.offset);
      if (records.offset + frameBytes > chunk.length) this.#frameBytes = frameBytes;
      if (frameBytes === 0 || this.#frameBytes > 0) break;
      if (!records.next()) return undefined;
      if (records.type !== recordType.entry) continue;
      const entry = decodeEntry(chunk, records.dataStart, records.dataEnd);
      if (typeof entry === 'number') return undefined;
      if (entry.index !== this.next || !this.#options.isCommitted(entry)) continue;
      entries.push(entry);
      this.next++;
    }
    const hasEnded = records.offset === 0 && this.#frameBytes === 0;
    if (hasEnded) this.#sequence = segment.sequence + 1;
    this.#offset = hasEnded ? 0 : this.#offset + records.offset;
    return entries;
  }
}
