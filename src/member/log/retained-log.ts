/**
 * Raft's log storage: recent entries in memory, and older ones only in the WAL files. A lagging follower is served from
 * those files instead of getting a snapshot.
 *
 *     compacted | on disk, with their terms in memory | in memory
 *
 * Raft cannot wait for a disk. When it asks for entries that are only on disk, it gets an empty list, and a read starts
 * in the background. `onLoaded` then makes it ask again. If that read fails, all entries on disk count as compacted, and
 * the follower gets a snapshot.
 */

import type { Logger } from '../../base/logger.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { EntryReader, type LogFiles } from '../../formats/wal/entry-reader.js';
import { countWithin } from '../../raft/entry-size.js';
import type { MemoryStorage } from '../../raft/memory-storage.js';
import { noEntries } from '../../raft/message.js';
import type { Storage, Unreadable } from '../../raft/storage.js';
import type { Entry } from '../../wire/raftpb/types.js';

/** Limits the read cursors, one per lagging follower. The least recently used is evicted. */
const cursorsMax = 8;

/** Consecutive entries on disk that have one term, up to the index `last`. Raft asks for terms often, so they stay in memory. */
interface TermRun {
  readonly last: number;
  readonly term: number;
  readonly bytes: number;
}

/** A position in the log's files. */
interface Cursor {
  readonly reader: EntryReader;
  /** The result of the last read, which ends just before `reader.next`. It is kept in case raft has to send it again. */
  entries: readonly Entry[];
  isReading: boolean;
}

export interface RetainedLogDeps {
  readonly memory: MemoryStorage;
  /** Undefined for a member without a data directory, which retains only the entries in memory. */
  readonly files: LogFiles | undefined;
  /**
   * Up to this index, the files may hold two different entries with the same index and term, as etcd's
   * `--force-new-cluster` leaves them. A read could return the dropped one, so these entries are served only from
   * memory.
   */
  readonly ambiguousTo?: number | undefined;
  readonly log: Logger;
}

export class RetainedLog implements Storage {
  /** Called when a read has ended, so raft should ask again. */
  onLoaded = (): void => {};
  readonly #deps: RetainedLogDeps;
  readonly #memory: MemoryStorage;
  /** Oldest first. They cover the entries on disk and the last compacted entry, whose term raft needs for its first append. */
  #runs: TermRun[] = [];
  /** The index of the last compacted entry. It is valid only while `#runs` leads up to the entries in memory. */
  #compacted = 0;
  /** The least recently used first. */
  #cursors: Cursor[] = [];

  constructor(deps: RetainedLogDeps) {
    this.#deps = deps;
    this.#memory = deps.memory;
  }

  get hasFiles(): boolean {
    return this.#deps.files !== undefined;
  }

  initialState() {
    return this.#memory.initialState();
  }

  snapshot() {
    return this.#memory.snapshot();
  }

  lastIndex(): number {
    return this.#memory.lastIndex();
  }

  firstIndex(): number {
    const first = this.#memory.firstIndex();
    // After a snapshot from the leader, the runs no longer lead up to the entries in memory.
    return this.#runs.at(-1)?.last === first - 1 ? this.#compacted + 1 : first;
  }

  term(index: number): number | Unreadable {
    const term = this.#memory.term(index);
    if (term !== 'compacted' || index + 1 < this.firstIndex()) return term;
    return this.#runs.find(({ last }) => last >= index)?.term ?? term;
  }

  entries(low: number, high: number, maxBytes: number): readonly Entry[] | Unreadable {
    const { files } = this.#deps;
    const isOnlyOnDisk = low < this.#memory.firstIndex() && low >= this.firstIndex();
    if (files === undefined || !isOnlyOnDisk) return this.#memory.entries(low, high, maxBytes);
    const cursor = this.#cursorAt(low, files);
    const { entries, reader } = cursor;
    const from = low - (reader.next - entries.length);
    const to = Math.min(entries.length, from + high - low);
    if (from < to) return entries.slice(from, from + countWithin(entries, from, to, maxBytes));
    if (!cursor.isReading) this.#read(cursor);
    return noEntries;
  }

  /** Drops the entries up to `index` from memory, and keeps only their terms. They must be durable in the value store. */
  moveToDisk(index: number): void {
    const memory = this.#memory;
    const first = memory.firstIndex();
    if (index < first) return;
    if (this.firstIndex() === first) {
      this.#compacted = first - 1;
      this.#runs = [{ last: first - 1, term: Number(memory.term(first - 1)), bytes: 0 }];
    }
    while (memory.firstIndex() <= index) {
      const { dataBytes } = memory;
      const term = Number(memory.term(memory.firstIndex()));
      let last = memory.term(index) === term ? index : memory.firstIndex();
      while (last < index && memory.term(last + 1) === term) last++;
      memory.compact(last);
      const before = this.#runs.at(-1);
      const merged = before?.term === term && before.bytes < workSizes.logChunkBytes ? this.#runs.pop() : undefined;
      this.#runs.push({ last, term, bytes: (merged?.bytes ?? 0) + dataBytes - memory.dataBytes });
    }
    const { ambiguousTo = 0 } = this.#deps;
    if (this.#compacted < ambiguousTo) this.compact(Math.min(index, ambiguousTo), Number.POSITIVE_INFINITY);
  }

  /** Returns the index to compact to, so that at most `bytesMax` of entries remain on disk. */
  compactIndexFor(bytesMax: number): number {
    let bytes = 0;
    const excess = this.#runs.findLast((run) => {
      bytes += run.bytes;
      return bytes > bytesMax;
    });
    return excess?.last ?? 0;
  }

  /** Stops serving the entries on disk up to `index`, and then the oldest ones until at most `bytesMax` remain. It deletes no file. */
  compact(index: number, bytesMax: number): void {
    this.#compacted = Math.max(this.#compacted, index, this.compactIndexFor(bytesMax));
    this.#runs = this.hasFiles ? this.#runs.filter(({ last }) => last >= this.#compacted) : [];
    this.#cursors = this.#cursors.filter(({ reader }) => reader.next >= this.firstIndex());
  }

  #cursorAt(index: number, files: LogFiles): Cursor {
    // The files also hold entries that a later leader has overwritten. Their terms tell them apart.
    const isCommitted = (entry: Entry) => this.term(entry.index) === entry.term;
    const cursor = this.#cursors.find(
      ({ reader, entries }) => index <= reader.next && index >= reader.next - entries.length,
    ) ?? {
      reader: new EntryReader(index, { files, chunkBytes: workSizes.logChunkBytes, isCommitted }),
      entries: noEntries,
      isReading: false,
    };
    this.#cursors = [...this.#cursors.filter((other) => other !== cursor), cursor].slice(-cursorsMax);
    return cursor;
  }

  #read(cursor: Cursor): void {
    cursor.isReading = true;
    cursor.entries = noEntries;
    // A read that ends at once must not call back into raft, which is still inside `entries`.
    let isWithinRaft = true;
    cursor.reader.read(this.#memory.firstIndex() - 1, (entries) => {
      cursor.isReading = false;
      if (typeof entries !== 'string') cursor.entries = entries;
      else if (cursor.reader.next >= this.firstIndex()) {
        this.#deps.log.warn('failed to read the log for a follower; sending a snapshot instead', { error: entries });
        this.#runs = [];
        this.#cursors = [];
      }
      if (!isWithinRaft) this.onLoaded();
    });
    isWithinRaft = false;
  }
}
