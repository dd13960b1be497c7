/**
 * Raft storage in memory: for tests, for the simulator, and for the part of a write-ahead log that raft still needs.
 *
 * Invariant: the log is `#packed` followed by `#entries`, and begins at the index `#offset + 1`. `#offset` is the index
 * of the last compacted entry and `#offsetTerm` is its term.
 */
import { noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { entrySize } from '../wire/raftpb/codec.js';
import type { ConfState, Entry, HardState, Snapshot } from '../wire/raftpb/types.js';
import { countWithin } from './entry-size.js';
import { PackedEntries } from './packed-entries.js';
import type { Storage, Unreadable } from './storage.js';

export const emptyConfState: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

export const emptySnapshot: Snapshot = { data: noBytes, metadata: { confState: emptyConfState, index: 0, term: 0 } };

export class MemoryStorage implements Storage {
  #hardState: HardState | undefined = undefined;
  #snapshot: Snapshot = emptySnapshot;
  #packed = new PackedEntries();
  #entries: Entry[] = [];
  #offset = 0;
  #offsetTerm = 0;
  #dataBytes = 0;

  initialState(): { hardState: HardState | undefined; confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#snapshot.metadata.confState };
  }

  get hardState(): HardState | undefined {
    return this.#hardState;
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  entries(low: number, high: number, maxBytes: number): readonly Entry[] | Unreadable {
    if (low <= this.#offset) return 'compacted';
    check(high <= this.lastIndex() + 1, 'entries are read only up to the last index');
    if (this.lastIndex() === this.#offset) return 'unavailable';
    const from = low - this.#lastPacked - 1;
    if (from < 0) return this.#unpack(low, high, maxBytes);
    const count = countWithin(this.#entries, from, high - this.#lastPacked - 1, maxBytes);
    return this.#entries.slice(from, from + count);
  }

  get #lastPacked(): number {
    return this.#offset + this.#packed.count;
  }

  #unpack(low: number, high: number, maxBytes: number): Entry[] {
    const entries: Entry[] = [];
    for (let index = low, bytes = 0; index < high; index++) {
      const entry =
        index <= this.#lastPacked
          ? this.#packed.entryAt(index - this.#offset - 1, index)
          : (this.#entries[index - this.#lastPacked - 1] as Entry);
      bytes += entrySize(entry);
      if (bytes > maxBytes && index > low) break;
      entries.push(entry);
    }
    return entries;
  }

  /**
   * Moves the entries up to `index` into `PackedEntries`, which costs less GC time but is slower to read. Returns the
   * payload bytes that were moved.
   */
  pack(index: number): number {
    const count = Math.min(index - this.#lastPacked, this.#entries.length);
    if (count <= 0) return 0;
    let bytes = 0;
    for (let i = 0; i < count; i++) {
      const entry = this.#entries[i] as Entry;
      this.#packed.push(entry);
      bytes += entry.data.length;
    }
    this.#entries = this.#entries.slice(count);
    return bytes;
  }

  #dataBytesOf(index: number): number {
    if (index <= this.#lastPacked) return this.#packed.dataBytesAt(index - this.#offset - 1);
    return (this.#entries[index - this.#lastPacked - 1] as Entry).data.length;
  }

  term(index: number): number | Unreadable {
    if (index < this.#offset) return 'compacted';
    if (index === this.#offset) return this.#offsetTerm;
    if (index <= this.#lastPacked) return this.#packed.termAt(index - this.#offset - 1);
    const entry = this.#entries[index - this.#lastPacked - 1];
    return entry === undefined ? 'unavailable' : entry.term;
  }

  firstIndex(): number {
    return this.#offset + 1;
  }

  lastIndex(): number {
    return this.#lastPacked + this.#entries.length;
  }

  snapshot(): Snapshot {
    return this.#snapshot;
  }

  /** The payload bytes of all entries, which are nearly all the memory that the log uses. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** Returns the last index to compact so that the remaining entries hold at most `bytesMax` payload bytes. */
  indexBefore(bytesMax: number): number {
    let bytes = 0;
    for (let index = this.lastIndex(); index > this.#offset; index--) {
      bytes += this.#dataBytesOf(index);
      if (bytes > bytesMax) return index;
    }
    return this.#offset;
  }

  /** Replaces the log with a snapshot. Returns false if the current snapshot is as new or newer. */
  applySnapshot(snapshot: Snapshot): boolean {
    const current = this.#snapshot.metadata.index;
    // The first start may have stored only the members, as a snapshot at index 0. Any snapshot replaces that one.
    if (current !== 0 && current >= snapshot.metadata.index) return false;
    this.#snapshot = snapshot;
    this.#packed = new PackedEntries();
    this.#entries = [];
    this.#dataBytes = 0;
    this.#offset = snapshot.metadata.index;
    this.#offsetTerm = snapshot.metadata.term;
    return true;
  }

  /**
   * Creates a snapshot with `data` at `index` and leaves the log unchanged. Returns undefined if the current snapshot
   * is as new or newer.
   */
  createSnapshot(index: number, confState: ConfState | undefined, data: Uint8Array): Snapshot | undefined {
    if (index <= this.#snapshot.metadata.index) return undefined;
    check(index <= this.lastIndex(), 'a snapshot covers what the log holds');
    const term = this.term(index);
    check(typeof term === 'number', 'a snapshot is newer than the last compaction');
    this.#snapshot = {
      data,
      metadata: { confState: confState ?? this.#snapshot.metadata.confState, index, term },
    };
    return this.#snapshot;
  }

  /** Removes entries up to and including `index`. Returns false if they were removed before. */
  compact(index: number): boolean {
    if (index <= this.#offset) return false;
    check(index <= this.lastIndex(), 'compaction stays within the log');
    const term = this.term(index);
    check(typeof term === 'number', 'an entry of the log has a term');
    this.#offsetTerm = term;
    for (let each = this.#offset + 1; each <= index; each++) this.#dataBytes -= this.#dataBytesOf(each);
    const { count } = this.#packed;
    this.#entries = this.#entries.slice(Math.max(0, index - this.#lastPacked));
    this.#packed.keep(Math.min(count, index - this.#offset), count);
    this.#offset = index;
    return true;
  }

  /** Appends entries. Existing entries at or after the first new index are truncated first. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    let skip = 0;
    if (first.index <= this.#offset) {
      skip = this.#offset + 1 - first.index;
      if (skip >= entries.length) return; // All of these entries are compacted already.
    }
    const from = first.index + skip;
    check(from <= this.lastIndex() + 1, 'the log has no gap');
    if (from <= this.lastIndex()) this.#truncate(from);
    for (let i = skip; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      this.#entries.push(entry);
      this.#dataBytes += entry.data.length;
    }
  }

  #truncate(from: number): void {
    for (let index = from; index <= this.lastIndex(); index++) this.#dataBytes -= this.#dataBytesOf(index);
    this.#entries.length = Math.max(0, from - this.#lastPacked - 1);
    if (from <= this.#lastPacked) this.#packed.keep(0, from - this.#offset - 1);
  }
}
