/**
 * Searches the keys that the caller may read for a pattern. It runs in slices, so that it does not block other
 * requests. After a second, or when the page is full, it returns its matches and the key to continue from.
 */
import type { KeyRange } from '../../auth/key-range.js';
import type { Bytes } from '../../base/bytes.js';
import { endOfKey, endOfPrefix } from '../../base/keys/range-ends.js';
import type { Slices } from '../../base/tasks/task-queue.js';
import type { Store } from '../../mvcc/store.js';
import {
  entryOf,
  type FolderQuery,
  intersectRanges,
  type KeyEntry,
  maxKey,
  pageKeyBytesMax,
  shortestResumeKey,
  type TreePage,
} from './key-tree.js';
import type { Pattern } from './pattern.js';

const sliceMs = 2;
/** The number of keys between clock checks. */
const keysPerScan = 500;
const pageTimeoutMs = 1000;
/** The number of the pattern's steps between clock checks. They take up to a millisecond. */
const stepsPerScan = 50_000;
/** A match cannot pause, so the search fails at a key that could take more steps than this, or about 20 ms. */
const stepsPerKeyMax = 1_000_000;

export interface SearchDeps {
  readonly store: Store;
  readonly readable: readonly KeyRange[];
  nowMs(): number;
}

export class KeySearch {
  readonly #deps: SearchDeps;
  readonly #folder: FolderQuery;
  readonly #pattern: Pattern;
  readonly #entries: KeyEntry[] = [];
  #isKeyTooLong = false;
  #keyBytes = 0;
  /** True if a matching key did not fit in the page. */
  #isPageFull = false;

  constructor(deps: SearchDeps, folder: FolderQuery, pattern: Pattern) {
    this.#deps = deps;
    this.#folder = folder;
    this.#pattern = pattern;
  }

  /** `done` receives undefined if a key is too long for the pattern. */
  *slices(done: (page: TreePage | undefined) => void): Slices {
    const { prefix, from, limit } = this.#folder;
    const isDone = () => this.#isPageFull || this.#entries.length >= limit || this.#isKeyTooLong;
    let at: Bytes | undefined = maxKey(prefix, from);
    const sinceMs = yield;
    for (let nowMs = sinceMs; ; nowMs = yield) {
      while (at !== undefined && !isDone() && this.#deps.nowMs() - nowMs < sliceMs) at = this.#scan(at);
      if (at === undefined || isDone() || nowMs - sinceMs >= pageTimeoutMs) break;
    }
    done(this.#isKeyTooLong ? undefined : { entries: this.#entries, next: at });
  }

  /** Searches a few keys, starting at `from`. Returns the key to continue from. */
  #scan(from: Bytes): Bytes | undefined {
    const { store, readable } = this.#deps;
    const { prefix, revision, limit } = this.#folder;
    let steps = 0;
    for (const { start, end } of intersectRanges(readable, { start: from, end: endOfPrefix(prefix) })) {
      let stop: Bytes | undefined;
      const resumeKey = store.index.scan(
        start,
        end,
        store.indexRevisionOf(revision),
        (key, state) => {
          const keySteps = key.length * this.#pattern.stepsPerByte;
          this.#isKeyTooLong = keySteps > stepsPerKeyMax;
          if (this.#isKeyTooLong || steps >= stepsPerScan) {
            stop = key.slice();
            return false;
          }
          steps += keySteps;
          if (!this.#pattern.matches(key)) return true;
          this.#isPageFull = this.#keyBytes >= pageKeyBytesMax;
          if (this.#isPageFull) {
            stop = shortestResumeKey(endOfKey(this.#entries.at(-1)?.key ?? from), key);
            return false;
          }
          this.#keyBytes += key.length;
          this.#entries.push(entryOf(key, state));
          if (this.#entries.length < limit) return true;
          stop = endOfKey(key);
          return false;
        },
        keysPerScan,
      );
      const next = stop ?? resumeKey?.slice();
      if (next !== undefined) return next;
    }
    return undefined;
  }
}
