/**
 * Collects what a member needs at start from the records of a log: its identity, hard state, snapshot and the entries
 * after that snapshot.
 *
 * An entry replaces an earlier one with the same index and all entries after that one, because a new leader has
 * overwritten them. A committed snapshot from the leader also replaces entries, if the entry at its index has another
 * term. A member starts at the newest committed snapshot, so entries up to it are dropped while the log is read: even a
 * log of many segments needs memory for its last entries only.
 */

import { type Bytes, equalBytes, noBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { noMember } from '../../base/ids.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { decodeEntry, decodeHardState } from '../../wire/raftpb/codec.js';
import { type Entry, entryType, type HardState } from '../../wire/raftpb/types.js';
import { recordType } from './format.js';
import { decodeSnapshotRecord, type SnapshotPosition } from './records.js';
import type { SegmentReader } from './segment-reader.js';

/** A recorded snapshot at which reading starts, when the caller chooses one. */
export interface StartPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * Limits the memory of a replay: beyond these sizes, v3 client requests are read without their payload. etcd snapshots
 * by entry count, so gigabytes of applied requests may follow the last snapshot.
 */
export interface PayloadLimits {
  /** The database's applied index. */
  readonly applied: number;
  readonly appliedBytesMax: number;
  /** The limit for unapplied entries; none by default. If set, check whether `omittedTo` exceeds `applied`. */
  readonly unappliedBytesMax?: number;
}

/** Omits all v3 client payloads. Positions, membership changes and v2 requests remain. */
export const withoutPayloads: PayloadLimits = { applied: Number.POSITIVE_INFINITY, appliedBytesMax: 0 };

/** In `InternalRaftRequest`, the fields from here on are about the cluster or the v2 store. */
const firstClusterField = 1300;
const request = new InternalRaftRequest();

function isClientRequest({ type, data }: Entry): boolean {
  if (type !== entryType.normal || request.decode(data, 0, data.length) !== decodeFailure.none) return false;
  return request.field > 0 && request.field < firstClusterField;
}

/** Identifies a request that is no longer in the log: it is the last one up to the snapshot at `snapshotIndex`. */
export interface DroppedRequest {
  readonly snapshotIndex: number;
  readonly entryIndex: number;
  /** The CRC-32C of its data. */
  readonly entrySum: number;
}

/** How far before the snapshot to look for a request. Each election adds an empty entry. */
const droppedEntriesMax = 64;

const slabBytes = 256 << 10;

export class WalReplay {
  metadata: Bytes | undefined;
  hardState: HardState = { term: 0, vote: noMember, commit: 0 };
  /** All recorded snapshots, oldest first. */
  readonly snapshots: SnapshotPosition[] = [];
  /** The entries with index `#base + 1`, `#base + 2`... */
  entries: Entry[] = [];
  /** Index of the last entry or snapshot written. The next segment is named after it. */
  lastIndex = 0;
  /** The last entry that was read without its data, or 0. */
  omittedTo = 0;
  /**
   * Up to this index, a replaced entry may have the same term as its replacement, so only their order in the files tells
   * them apart. `--force-new-cluster` of etcd, and of Quorate up to 0.7.0, writes such logs.
   */
  ambiguousTo = 0;
  /** The highest index and the highest term among all entries that were read, including replaced ones. */
  #indexMax = 0;
  #termMax = 0;
  #appliedBytes = 0;
  #unappliedBytes = 0;

  /** The index before the first of `entries`. */
  #base: number;
  /** Whether `#base` is the index of a committed snapshot, and not just the start of the first segment. */
  #baseIsSnapshot: boolean;
  /** Whether an entry has been read. */
  #hasReadEntry = false;
  /** The term of the last entry that was read with the index of `from`. */
  #startTerm: number | undefined;
  /** The index of a leader's snapshot that has replaced all entries, unless an entry was written after it. */
  #replacedAt: number | undefined;
  readonly #droppedRequests: DroppedRequest[] = [];
  #slab: Bytes = noBytes;
  #slabUsed = 0;
  /** Earlier entries, kept until the leader's snapshot that replaced them is known to be committed. */
  #superseded: { readonly base: number; readonly entries: Entry[] } | undefined;

  /** Without `from`, the newest committed snapshot is the start. */
  constructor(
    readonly from?: StartPosition,
    readonly payloads?: PayloadLimits,
  ) {
    this.#base = from?.index ?? 0;
    this.#baseIsSnapshot = from !== undefined;
  }

  /** Processes the record that `segment` has just read. Returns a description of the error if the record is invalid. */
  take(segment: SegmentReader): string | undefined {
    const { bytes, dataStart, dataEnd } = segment;
    switch (segment.type) {
      case recordType.metadata:
        return this.#addMetadata(bytes.slice(dataStart, dataEnd));
      case recordType.entry: {
        const entry = decodeEntry(bytes, dataStart, dataEnd);
        // A record's checksum does not cover its type, so a damaged record may parse as another type.
        if (typeof entry === 'number' || entry.term === 0) return 'an entry is malformed';
        if (this.from !== undefined && entry.index <= this.from.index) this.#noteDropped(entry, this.from.index);
        entry.data = this.#dataOf(entry);
        return this.#addEntry(entry);
      }
      case recordType.state: {
        const state = decodeHardState(bytes, dataStart, dataEnd);
        if (typeof state === 'number') return 'a hard state is malformed';
        if (state.term < this.hardState.term) return `term ${state.term} follows term ${this.hardState.term}`;
        this.hardState = state;
        this.#dropSnapshotted();
        return undefined;
      }
      case recordType.crc:
        return undefined;
      case recordType.snapshot: {
        const position = decodeSnapshotRecord(bytes, dataStart, dataEnd);
        return position === undefined ? 'a snapshot record is not well formed' : this.#addSnapshot(position);
      }
      default:
        return `unexpected block type ${segment.type}`;
    }
  }

  /** The newest committed snapshot, once all records have been processed. */
  newestSnapshot(): SnapshotPosition | undefined {
    return this.snapshots.findLast((position) => position.index <= this.hardState.commit);
  }

  /** Called after the last record. Returns the reason when a member cannot start from this log. */
  finish(): string | undefined {
    const start = this.from ?? this.newestSnapshot();
    const found = start !== undefined && this.snapshots.some((position) => position.index === start.index);
    if (!found) return 'wal: snapshot not found';
    if (this.#replacedAt === start.index) this.entries = [];
    if (this.#base === start.index) return undefined;
    if (this.#superseded !== undefined && this.#base > start.index) this.#restoreSuperseded();
    if (this.#base !== start.index && this.entries.length > 0)
      return this.#gapError(start, this.entries[0] as Entry, 0);
    this.#base = start.index;
    return undefined;
  }

  /** Undefined unless the entries that were read lead up to `from`. Those before a leader's snapshot may not. */
  get lastDroppedRequest(): DroppedRequest | undefined {
    return this.#startTerm === this.from?.term && this.ambiguousTo === 0 ? this.#droppedRequests.at(-1) : undefined;
  }

  #noteDropped({ index, type, data }: Entry, snapshotIndex: number): void {
    const requests = this.#droppedRequests;
    while ((requests.at(-1)?.entryIndex ?? -1) >= index) requests.pop();
    if (index > snapshotIndex - droppedEntriesMax && type === entryType.normal && data.length > 0)
      requests.push({ snapshotIndex, entryIndex: index, entrySum: crc32c(data) >>> 0 });
  }

  #dataOf(entry: Entry): Bytes {
    if (entry.index <= (this.from?.index ?? 0)) return noBytes;
    if (!this.#exceedsLimit(entry) || !isClientRequest(entry)) return this.#copy(entry.data);
    this.omittedTo = Math.max(this.omittedTo, entry.index);
    return noBytes;
  }

  #exceedsLimit({ index, data }: Entry): boolean {
    if (this.payloads === undefined) return false;
    const { applied, appliedBytesMax, unappliedBytesMax = Number.POSITIVE_INFINITY } = this.payloads;
    if (index <= applied) this.#appliedBytes += data.length;
    else this.#unappliedBytes += data.length;
    return index <= applied ? this.#appliedBytes > appliedBytesMax : this.#unappliedBytes > unappliedBytesMax;
  }

  /**
   * Copies data so that it outlives the segment's buffer. Neighbouring entries share a buffer, because allocating one
   * for each would take longer than everything else.
   */
  #copy(data: Bytes): Bytes {
    if (data.length === 0) return noBytes;
    if (data.length > this.#slab.length - this.#slabUsed) {
      this.#slab = new Uint8Array(Math.max(slabBytes, data.length));
      this.#slabUsed = 0;
    }
    this.#slab.set(data, this.#slabUsed);
    this.#slabUsed += data.length;
    return this.#slab.subarray(this.#slabUsed - data.length, this.#slabUsed);
  }

  #addMetadata(metadata: Bytes): string | undefined {
    if (this.metadata !== undefined && !equalBytes(this.metadata, metadata)) return 'wal: conflicting metadata found';
    this.metadata = metadata;
    return undefined;
  }

  #addEntry(entry: Entry): string | undefined {
    if (entry.index <= this.lastIndex && entry.term <= this.#termMax) this.ambiguousTo = this.#indexMax;
    this.#indexMax = Math.max(this.#indexMax, entry.index);
    this.#termMax = Math.max(this.#termMax, entry.term);
    this.lastIndex = entry.index;
    this.#replacedAt = undefined;
    if (entry.index === this.from?.index) this.#startTerm = entry.term;
    if (this.#superseded !== undefined && entry.index <= this.#base) this.#restoreSuperseded();
    const at = entry.index - this.#base - 1;
    const first = !this.#hasReadEntry;
    this.#hasReadEntry = true;
    // After a purge, the first entry may be far above an old snapshot. Either a newer snapshot follows, or `finish`
    // rejects the log.
    if (this.from === undefined && first && at > 0) this.#baseIsSnapshot = false;
    if (!this.#baseIsSnapshot && (at < 0 || this.entries.length === 0)) {
      this.#base = entry.index - 1;
      this.entries = [entry];
      return undefined;
    }
    if (at > this.entries.length) return this.#addAfterGap(entry);
    this.entries.length = Math.max(0, at);
    if (at >= 0) this.entries.push(entry);
    return undefined;
  }

  #addSnapshot(position: SnapshotPosition): string | undefined {
    if (this.from !== undefined && position.index === this.from.index && position.term !== this.from.term)
      return 'wal: snapshot mismatch';
    const { index } = position;
    const term = index === this.from?.index ? this.#startTerm : this.entries[index - this.#base - 1]?.term;
    if (index > this.hardState.commit && term !== undefined && term !== position.term) this.#replacedAt = index;
    this.snapshots.push(position);
    this.lastIndex = Math.max(this.lastIndex, position.index);
    this.#dropSnapshotted();
    return undefined;
  }

  /** A gap is allowed after a snapshot from the leader: entries continue at the index that follows it. */
  #addAfterGap(entry: Entry): string | undefined {
    const start = this.from ?? { index: this.#base, term: 0 };
    const received = this.snapshots.some((position) => position.index === entry.index - 1);
    if (this.from !== undefined || !received) return this.#gapError(start, entry, this.entries.length);
    this.#superseded = { base: this.#base, entries: this.entries };
    this.#base = entry.index - 1;
    this.entries = [entry];
    return undefined;
  }

  /** Undoes a snapshot whose hard state was never persisted. The entries after it were never acknowledged. */
  #restoreSuperseded(): void {
    if (this.#superseded === undefined) return;
    this.#base = this.#superseded.base;
    this.entries = this.#superseded.entries;
    this.#superseded = undefined;
  }

  #gapError(start: StartPosition, entry: Entry, before: number): string {
    return (
      `wal: slice bounds out of range, snapshot[Index: ${start.index}, Term: ${start.term}], ` +
      `current entry[Index: ${entry.index}, Term: ${entry.term}], len(ents): ${before}`
    );
  }

  #dropSnapshotted(): void {
    if (this.from !== undefined) return;
    const newest = this.newestSnapshot();
    if (newest === undefined || newest.index < this.#base) return;
    this.#baseIsSnapshot = true;
    this.#superseded = undefined;
    if (newest.index === this.#base) return;
    this.entries = this.entries.slice(newest.index - this.#base);
    this.#base = newest.index;
  }
}
