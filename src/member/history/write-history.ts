/**
 * Remembers who wrote each revision, and when, until it is compacted. This is local to a member: entries, hashes and
 * snapshots do not contain it, so a member knows nothing of the revisions that it got from a snapshot.
 *
 * Authors are committed together with their revisions. Times are added later, by `write-time-recorder.ts`.
 *
 * Rule: an author or a time that may be wrong is not recorded, so a lookup can have gaps, but no errors.
 */

import type { Bytes } from '../../base/bytes.js';
import type { Work } from '../../base/tasks/work.js';
import { authorsPrefix, buckets, timesPrefix } from '../../mvcc/buckets.js';
import { type Author, authorCodec, leaseEnded, type TimeBounds, timeCodec } from './run-codecs.js';
import { hasPrefix, type Records, RunLog } from './run-log.js';

/** Longer names are not recorded, because every record repeats the names that it uses. */
const nameLengthMax = 256;
const dropsPerSlice = 128;

export const isHistoryRecord = (bucket: string, key: Bytes): boolean =>
  bucket === buckets.local && (hasPrefix(key, authorsPrefix) || hasPrefix(key, timesPrefix));

export class WriteHistory {
  readonly times: RunLog<TimeBounds>;
  /** The revision after the last entry that was applied completely. */
  revision: number;
  readonly #authors: RunLog<Author>;
  /** The author of the revisions after `#loggedRevision`, which `#authors` does not have yet. */
  #author: Author = '';
  #loggedRevision: number;
  #droppedBefore = 0;

  constructor(records: Records, revision: number) {
    this.#authors = new RunLog(records, authorsPrefix, authorCodec);
    this.times = new RunLog(records, timesPrefix, timeCodec);
    this.revision = this.#loggedRevision = revision;
  }

  /** Records that an entry has advanced the store to `revision`. This is on the path of every put. */
  wrote(revision: number, author: Author): void {
    if (author !== this.#author) {
      this.#endRun();
      this.#author = author;
    }
    this.revision = revision;
  }

  /** Continues after a snapshot has replaced the store. */
  restored(revision: number): void {
    this.#authors.load();
    this.times.load();
    this.revision = this.#loggedRevision = revision;
    this.#droppedBefore = 0;
  }

  /** Must be called before each commit of the store. */
  save(): void {
    this.#endRun();
    this.#authors.save();
    this.times.save();
  }

  authorsOf(revisions: readonly number[]): Work<(Author | undefined)[]> {
    this.#endRun();
    return this.#authors.valuesOf(revisions);
  }

  /** Deletes a slice of the records that a compaction has made obsolete. Returns true if it has deleted any. */
  dropBefore(compactedRevision: number): boolean {
    if (compactedRevision <= this.#droppedBefore) return false;
    const count = Math.max(
      this.#authors.dropBefore(compactedRevision, dropsPerSlice),
      this.times.dropBefore(compactedRevision, dropsPerSlice),
    );
    if (count < dropsPerSlice) this.#droppedBefore = compactedRevision;
    return count > 0;
  }

  #endRun(): void {
    if (this.revision === this.#loggedRevision) return;
    const author = this.#author;
    if (author === leaseEnded || author.length <= nameLengthMax)
      this.#authors.append(this.#loggedRevision + 1, this.revision, author);
    this.#loggedRevision = this.revision;
  }
}
