/**
 * Reads committed entries from the member's log files. The log serves as the uploader's queue: it is on disk anyway,
 * survives a restart, and `--max-wals` bounds it.
 *
 * The log also has entries that were replaced later. An entry is returned only when it is certain to be committed:
 *
 * - a later hard state commits it, or
 * - it or a later entry has the applied entry's term, which suffices by Raft's Log Matching property.
 *
 * etcd's `--force-new-cluster` can write a different entry with the same index and term, which breaks Log Matching for
 * that term. But backups start only after the member has published itself in a later term, so the applied entry never
 * has that term.
 */

import { recordType } from '../../formats/wal/format.js';
import { decodeSnapshotRecord } from '../../formats/wal/records.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeEntry, decodeHardState } from '../../wire/raftpb/codec.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import type { Anchor } from '../format/names.js';
import { LogGap, SegmentRecords } from './segment-records.js';

/** An entry that the member has applied. It is therefore committed, and durable in its log. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
}

/** The memory overhead of an entry. */
const entryOverheadBytes = 100;

export class LogReader {
  /** The last entry that was returned. */
  index: number;
  readonly #folder: string;
  #records: SegmentRecords | undefined;
  /** The entries after `index` that have been read so far. */
  #pending: Entry[] = [];
  #committed = 0;
  #appliedIndex = 0;

  constructor(folder: string, afterIndex: number) {
    this.#folder = folder;
    this.index = afterIndex;
  }

  /** Returns the next entries up to `lastIndex`: at least one, and about `bytesMax` at most. Throws `LogGap`. */
  read(applied: AppliedEntry, lastIndex: number, bytesMax: number): Entry[] {
    const isResumed = this.#records !== undefined;
    try {
      return this.#read(applied, lastIndex, bytesMax);
    } catch (cause) {
      if (!isResumed || !(cause instanceof LogGap)) throw cause;
      // The gap may not be real. If the last call returned a segment's last entry, the reader is still in that segment,
      // and the member may have purged it since. Look for the segment of the next entry before giving up.
      this.#records = undefined;
      this.#pending = [];
      this.#committed = 0;
      return this.#read(applied, lastIndex, bytesMax);
    }
  }

  #read(applied: AppliedEntry, lastIndex: number, bytesMax: number): Entry[] {
    this.#records ??= new SegmentRecords(this.#folder, this.index + 1);
    // The buffered chunk is valid only up to the entry that was applied when it was read. Beyond that entry, it may
    // have caught a write in progress, which would now look like damage or like the end of the segment.
    if (applied.index !== this.#appliedIndex) this.#records.refresh();
    this.#appliedIndex = applied.index;
    let count = 0;
    for (let bytes = 0; bytes < bytesMax && this.index + count < lastIndex; count++) {
      while (!this.#isKnownCommitted(count, applied)) this.#readRecord(this.#records, applied);
      bytes += entryOverheadBytes + (this.#pending[count]?.data.length ?? 0);
    }
    this.index += count;
    return this.#pending.splice(0, count);
  }

  #isKnownCommitted(at: number, applied: AppliedEntry): boolean {
    const entry = this.#pending[at];
    return entry !== undefined && (entry.index <= this.#committed || entry.term === applied.term);
  }

  #readRecord(records: SegmentRecords, applied: AppliedEntry): void {
    const { type, bytes, dataStart: start, dataEnd: end } = records.next();
    if (type === recordType.entry) {
      const entry = decodeEntry(bytes, start, end);
      if (typeof entry === 'number') throw new LogGap('the log contains an unreadable entry');
      this.#add(entry);
      if (entry.term === applied.term)
        this.#committed = Math.max(this.#committed, Math.min(entry.index, applied.index));
    } else if (type === recordType.state) {
      const state = decodeHardState(bytes, start, end);
      if (typeof state !== 'number') this.#committed = Math.max(this.#committed, state.commit);
    } else if (type === recordType.snapshot) {
      const { index = 0, term } = decodeSnapshotRecord(bytes, start, end) ?? {};
      // A snapshot that the member took itself has the index and term of an entry in its log. Any other came from the
      // leader, in place of entries that this member never received, so the backup cannot get them from this log.
      if (index > this.index && this.#pending[index - this.index - 1]?.term !== term)
        throw new LogGap(`this member received a snapshot in place of the entries up to ${index}`);
    }
  }

  /** Appends an entry. As in Raft, an entry with an earlier index replaces the pending entries from that index on. */
  #add(entry: Entry): void {
    const at = entry.index - this.index - 1;
    if (at > this.#pending.length) throw new LogGap(`the log does not have entry ${entry.index - 1}`);
    if (at < this.#pending.length) this.#pending.length = Math.max(0, at);
    if (at >= 0) this.#pending.push(entry);
  }
}

const request = new InternalRaftRequest();

/** Returns the index and ID of the last request in `entries`, or `before` if they contain none. */
export function anchorAfter(before: Anchor, entries: readonly Entry[]): Anchor {
  const hasId = ({ type, data }: Entry) => {
    if (type !== entryType.normal) return false;
    request.decode(data, 0, data.length);
    return request.idHi !== 0 || request.idLo !== 0;
  };
  const entry = entries.findLast(hasId);
  if (entry === undefined) return before;
  return { index: entry.index, id: ((BigInt(request.idHi) << 32n) | BigInt(request.idLo)).toString(16) };
}
