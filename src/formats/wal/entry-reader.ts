/**
 * Reads committed entries back from the log while it is being written, a chunk at a time and without blocking.
 *
 * The log also holds entries that were replaced later. The caller knows the term of each committed entry, and two
 * entries with the same index and term are the same (thesis 3.5), so all others are skipped. `--force-new-cluster` may
 * break that rule, so the caller must not ask for entries up to `WalReplay.ambiguousTo`.
 */

import type { Bytes } from '../../base/bytes.js';
import { decodeEntry } from '../../wire/raftpb/codec.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { Segment } from './directory.js';
import { type Checksum, recordType } from './format.js';
import { SegmentChunks } from './segment-chunks.js';
import { SegmentReader } from './segment-reader.js';

export interface LogFiles {
  readonly checksum: Checksum;
  /** Oldest first. */
  segments(): readonly Segment[];
  /** Calls `done` in a later turn, with an error text or a new buffer, which is shorter if the file ends. */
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
  readonly #chunks: SegmentChunks;
  #sequence: number | undefined;

  constructor(first: number, options: EntryReaderOptions) {
    this.next = first;
    this.#options = options;
    this.#chunks = new SegmentChunks(new SegmentReader(options.files.checksum));
    this.#sequence = options.files.segments().findLast(({ firstIndex }) => firstIndex <= first)?.sequence;
  }

  /**
   * Reads one chunk, and passes on its entries up to `last`, or the text of an error. The chunk may contain none.
   * `last` must be durable, so that no record is parsed while it is written.
   */
  read(last: number, done: (entries: Entry[] | string) => void): void {
    const { files, chunkBytes } = this.#options;
    const segment = files.segments().find(({ sequence }) => sequence === this.#sequence);
    if (segment === undefined) return done(`no segment has entry ${this.next}`);
    const { offset, frameBytes } = this.#chunks;
    files.read(segment, offset, Math.max(chunkBytes, frameBytes), (chunk) => {
      if (typeof chunk === 'string') return done(chunk);
      done(this.#parse(chunk, segment, last) ?? `${segment.name} is damaged after byte ${offset}`);
    });
  }

  #parse(chunk: Bytes, segment: Segment, last: number): Entry[] | undefined {
    const chunks = this.#chunks;
    if (chunk.length < chunks.frameBytes) return undefined;
    const records = chunks.reader;
    const entries: Entry[] = [];
    chunks.feed(chunk);
    while (this.next <= last) {
      const step = chunks.next();
      if (step === 'unreadable') return undefined;
      if (step === 'end') [this.#sequence, chunks.offset] = [segment.sequence + 1, 0];
      if (step !== 'record') break;
      if (records.type !== recordType.entry) continue;
      const entry = decodeEntry(chunk, records.dataStart, records.dataEnd);
      if (typeof entry === 'number') return undefined;
      if (entry.index !== this.next || !this.#options.isCommitted(entry)) continue;
      entries.push(entry);
      this.next++;
    }
    return entries;
  }
}
