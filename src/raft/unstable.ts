/**
 * The tail of the log that is not in storage yet: entries, and possibly a snapshot before them.
 *
 *            offset         offsetInProgress
 *              |                   |
 *     stored   | being written     | not yet passed to storage
 *     ---------+-------------------+--------------------------
 *
 * `offset` may be before the end of storage. The next write then truncates storage at that point. Entries are never
 * changed, and the arrays returned are copies, so truncating here does not affect a reader.
 */
import { check } from '../base/check.js';
import type { Entry, Snapshot } from '../wire/raftpb/types.js';
import { countWithin, noLimit } from './entry-size.js';
import type { RaftLogger } from './logger.js';
import { noEntries } from './message.js';

export class Unstable {
  /** Received, but not known to be stored yet. */
  snapshot: Snapshot | undefined = undefined;
  snapshotInProgress = false;
  /** Index of the first entry. */
  offset: number;
  /** Index of the first entry that is not being written. Invariant: offset <= offsetInProgress <= end. */
  offsetInProgress: number;
  /**
   * The entries start at `#head`. Those before it are stored, and are removed once they make up more than half of the
   * array.
   */
  #entries: Entry[] = [];
  #head = 0;
  readonly #logger: RaftLogger;

  constructor(offset: number, logger: RaftLogger) {
    this.offset = offset;
    this.offsetInProgress = offset;
    this.#logger = logger;
  }

  get length(): number {
    return this.#entries.length - this.#head;
  }

  /** Index after the last entry. */
  get end(): number {
    return this.offset + this.#entries.length - this.#head;
  }

  /** Returns 0 when there is neither an entry nor a snapshot. */
  lastIndex(): number {
    if (this.length > 0) return this.end - 1;
    return this.snapshot === undefined ? 0 : this.snapshot.metadata.index;
  }

  /** Returns 0 when the index is not in this part of the log. */
  term(index: number): number {
    if (index < this.offset) {
      const snapshot = this.snapshot;
      return snapshot !== undefined && snapshot.metadata.index === index ? snapshot.metadata.term : 0;
    }
    const entry = this.#entries[this.#head + index - this.offset];
    return entry === undefined ? 0 : entry.term;
  }

  hasNext(): boolean {
    return this.offsetInProgress < this.end;
  }

  /** Entries that have not been passed to storage yet. */
  nextEntries(): readonly Entry[] {
    return this.hasNext() ? this.slice(this.offsetInProgress, this.end) : noEntries;
  }

  nextSnapshot(): Snapshot | undefined {
    return this.snapshotInProgress ? undefined : this.snapshot;
  }

  /** Marks all entries and the snapshot as being written. */
  acceptInProgress(): void {
    this.offsetInProgress = this.end;
    if (this.snapshot !== undefined) this.snapshotInProgress = true;
  }

  /**
   * Removes entries up to `index`, because they are stored. Does nothing if `term` differs, because the entries were
   * replaced. The caller guarantees that no write in flight can overwrite them.
   */
  stableTo(index: number, term: number): void {
    const ownTerm = this.term(index);
    if (ownTerm === 0) {
      this.#logger.info(`entry at index ${index} missing from unstable log; ignoring`);
      return;
    }
    if (index < this.offset) {
      this.#logger.info(`entry at index ${index} matched unstable snapshot; ignoring`);
      return;
    }
    if (ownTerm !== term) {
      this.#logger.info(
        `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${ownTerm}) in unstable log; ignoring`,
      );
      return;
    }
    this.#head += index + 1 - this.offset;
    this.offset = index + 1;
    this.offsetInProgress = Math.max(this.offsetInProgress, this.offset);
    if (this.#head === this.#entries.length) {
      this.#entries = [];
      this.#head = 0;
    } else if (this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  stableSnapshotTo(index: number): void {
    if (this.snapshot === undefined || this.snapshot.metadata.index !== index) return;
    this.snapshot = undefined;
    this.snapshotInProgress = false;
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshot.metadata.index + 1;
    this.offsetInProgress = this.offset;
    this.#entries = [];
    this.#head = 0;
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /** Appends entries with consecutive indexes, after truncating everything from the first of them on. */
  truncateAndAppend(entries: readonly Entry[]): void {
    const first = (entries[0] as Entry).index;
    check(entries.at(-1)?.index === first + entries.length - 1, 'entries appended together have consecutive indexes');
    if (first <= this.offset && this.length + this.offset !== first) {
      this.#logger.info(`replace the unstable entries from index ${first}`);
      this.#entries = entries.slice();
      this.#head = 0;
      this.offset = first;
      this.offsetInProgress = first;
      return;
    }
    check(first <= this.end, 'the unstable log has no gap');
    if (first < this.end) {
      this.#logger.info(`truncate the unstable entries before index ${first}`);
      this.#entries.length = this.#head + first - this.offset;
      this.offsetInProgress = Math.min(this.offsetInProgress, first);
    }
    // Usually empty, because a batch is stored before the next one arrives.
    if (this.#entries.length === 0) this.#entries = entries.slice();
    else for (const entry of entries) this.#entries.push(entry);
  }

  /**
   * Entries in [low, high), limited to `maxBytes` encoded bytes. Returns at least one entry if the range has any. The
   * whole range must be in this part of the log.
   */
  slice(low: number, high: number, maxBytes = noLimit): readonly Entry[] {
    check(low >= this.offset && low <= high && high <= this.end, 'a slice stays within the unstable log');
    const from = this.#head + low - this.offset;
    return this.#entries.slice(from, from + countWithin(this.#entries, from, from + high - low, maxBytes));
  }
}
