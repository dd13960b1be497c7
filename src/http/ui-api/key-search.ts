/**
 * Searches the keys that the caller may read for a pattern. It runs in slices, so that it does not block other
 * requests. After a second, or when the page is full, it returns its matches and the key to continue from.
 */
import type { KeyRange } from '../../auth/key-range.js';
import type { Bytes } from '../../base/bytes.js';
import { endOfKey, endOfPrefix } from '../../base/range-ends.js';
import type { Slices } from '../../base/task-queue.js';
import type { Store } from '../../mvcc/store.js';
import {
  entryOf,
  type Folder,
  type KeyEntry,
  laterOf,
  pageKeyBytesMax,
  shortestFrom,
  type TreePage,
  within,
} from './key-tree.js';
import type { Pattern } from './pattern/pattern.js';

const sliceMs = 2;
/** The number of keys between clock checks. */
const keysEach = 500;
const answerMs = 1000;
/** The matching budget between clock checks. It takes up to a millisecond. */
const effortEach = 2000;
/** The search fails if a single key exhausts the budget more often than this. No realistic pattern does. */
const looksMax = 500;

export interface SearchParts {
  readonly store: Store;
  readonly readable: readonly KeyRange[];
  nowMs(): number;
}

export class KeySearch {
  readonly #parts: SearchParts;
  readonly #folder: Folder;
  readonly #pattern: Pattern;
  readonly #entries: KeyEntry[] = [];
  /** How many budgets the current key has used up. */
  #looks = 0;
  #hasReadKey = false;
  #keyBytes = 0;
  /** True if a matching key did not fit in the page. */
  #isCut = false;

  constructor(parts: SearchParts, folder: Folder, pattern: Pattern) {
    this.#parts = parts;
    this.#folder = folder;
    this.#pattern = pattern;
  }

  /** `done` receives undefined if the pattern took too long to match. */
  *slices(done: (page: TreePage | undefined) => void): Slices {
    const { prefix, from, limit } = this.#folder;
    const isOver = () => this.#isCut || this.#entries.length >= limit || this.#looks > looksMax;
    let at: Bytes | undefined = laterOf(prefix, from);
    const sinceMs = yield;
    for (let nowMs = sinceMs; ; nowMs = yield) {
      while (at !== undefined && !isOver() && this.#parts.nowMs() - nowMs < sliceMs) at = this.#look(at);
      // The next page restarts at the unfinished key, so finish at least one key to guarantee progress.
      const isLate = nowMs - sinceMs >= answerMs && (this.#hasReadKey || this.#looks === 0);
      if (at === undefined || isOver() || isLate) break;
    }
    done(this.#looks > looksMax ? undefined : { entries: this.#entries, next: at });
  }

  /** Searches a few keys, starting at `from`. Returns the key to continue from. */
  #look(from: Bytes): Bytes | undefined {
    const { store, readable } = this.#parts;
    const { prefix, revision, limit } = this.#folder;
    const effort = { left: effortEach };
    for (const { start, end } of within(readable, { start: from, end: endOfPrefix(prefix) })) {
      let stop: Bytes | undefined;
      const cut = store.index.scan(
        start,
        end,
        store.at(revision),
        (key, state) => {
          const isIn = this.#pattern.isIn(key, effort);
          this.#looks = isIn === undefined ? this.#looks + 1 : 0;
          if (isIn === undefined) stop = key.slice();
          else this.#hasReadKey = true;
          if (!isIn) return isIn === false;
          this.#isCut = this.#keyBytes >= pageKeyBytesMax;
          if (this.#isCut) {
            stop = shortestFrom(endOfKey(this.#entries.at(-1)?.key ?? from), key);
            return false;
          }
          this.#keyBytes += key.length;
          this.#entries.push(entryOf(key, state));
          if (this.#entries.length < limit) return true;
          stop = endOfKey(key);
          return false;
        },
        keysEach,
      );
      const next = stop ?? cut?.slice();
      if (next !== undefined) return next;
    }
    return undefined;
  }
}
