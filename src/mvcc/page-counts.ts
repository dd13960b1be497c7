/**
 * Caches the number of keys that remain after each recent page of a paginated range.
 *
 * Each page reports the number of keys up to the end of its range. At an older revision or with a pattern, the index
 * can count them only by a walk, which would make a full listing quadratic. So each page caches the count for the next
 * page. The cache key is the first key that was not returned, because clients differ in the start key that they send.
 *
 * Invariant: only committed revisions are cached, so the counts never go stale.
 */
import { type Bytes, equalBytes } from '../base/bytes.js';

/** The cache size. Each paginated listing in progress uses one entry. */
const entriesMax = 128;
const keyBytesMax = 4096;

/** The keys of [key, end) that are alive at `revision`. An empty `end` means "to the last key". */
export interface CountedKeys {
  readonly revision: number;
  readonly key: Bytes;
  readonly end: Bytes;
  /** The pattern that they match, or empty. */
  readonly glob: Bytes;
}

export class PageCounts {
  /** Oldest first. */
  readonly #entries: (CountedKeys & { readonly count: number })[] = [];

  add({ revision, key, end, glob }: CountedKeys, count: number): void {
    if (key.length + end.length + glob.length > keyBytesMax) return;
    if (this.#entries.length === entriesMax) this.#entries.shift();
    this.#entries.push({ revision, key: key.slice(), end: end.slice(), glob, count });
  }

  /** Removes and returns a count. */
  take({ revision, key, end, glob }: CountedKeys): number | undefined {
    const at = this.#entries.findLastIndex(
      (entry) =>
        entry.revision === revision &&
        equalBytes(entry.key, key) &&
        equalBytes(entry.end, end) &&
        equalBytes(entry.glob, glob),
    );
    return at < 0 ? undefined : this.#entries.splice(at, 1)[0]?.count;
  }
}
