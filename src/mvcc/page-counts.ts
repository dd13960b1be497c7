/**
 * Caches the number of keys that remain after each recent page of a paginated range.
 *
 * Each page reports the number of keys up to the end of its range. At an older revision, the index can count them only
 * by a walk, which would make a full listing quadratic. So each page caches the count for the next page. The cache key
 * is the first key that was not returned, because clients differ in the start key that they send.
 *
 * Invariant: only committed revisions are cached, so the counts never go stale.
 */
import { type Bytes, compareBytes } from '../base/bytes.js';

/** The cache size. Each paginated listing in progress uses one entry. */
const entriesMax = 128;
const keyBytesMax = 4096;

/** The keys of [key, end) that are alive at `revision`. An empty `end` means "to the last key". */
interface CachedCount {
  readonly revision: number;
  readonly key: Bytes;
  readonly end: Bytes;
  readonly count: number;
}

export class PageCounts {
  /** Oldest first. */
  readonly #entries: CachedCount[] = [];

  add(revision: number, key: Bytes, end: Bytes, count: number): void {
    if (key.length + end.length > keyBytesMax) return;
    if (this.#entries.length === entriesMax) this.#entries.shift();
    this.#entries.push({ revision, key: key.slice(), end: end.slice(), count });
  }

  /** Removes and returns a count. */
  take(revision: number, key: Bytes, end: Bytes): number | undefined {
    const at = this.#entries.findLastIndex(
      (entry) =>
        entry.revision === revision && compareBytes(entry.key, key) === 0 && compareBytes(entry.end, end) === 0,
    );
    return at < 0 ? undefined : this.#entries.splice(at, 1)[0]?.count;
  }
}
