/**
 * Looks for a pattern in all keys that the caller may read. It works in slices between the turns of the member, so that no
 * request waits for it. After a second, or with enough found, it answers with what it has, and says where to go on.
 */
import type { KeyRange } from '../../auth/key-range.js';
import type { Bytes } from '../../base/bytes.js';
import { endOfKey, endOfPrefix } from '../../base/range-ends.js';
import type { BackgroundTask } from '../../base/task-queue.js';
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
/** Keys between two looks at the clock. */
const keysEach = 500;
const answerMs = 1000;
/** Takes up to a millisecond. */
const effortEach = 2000;
/** A key for which a pattern needs more looks is given up, and with it the search. No pattern that people write does. */
const looksMax = 500;

export interface SearchParts {
  readonly store: Store;
  readonly readable: readonly KeyRange[];
  nowMs(): number;
}

export class KeySearch implements BackgroundTask {
  readonly #parts: SearchParts;
  readonly #folder: Folder;
  readonly #pattern: Pattern;
  readonly #done: (page: TreePage | undefined) => void;
  readonly #entries: KeyEntry[] = [];
  /** Where the next slice begins; undefined at the end. */
  #at: Bytes | undefined;
  #sinceMs = -1;
  /** Looks at the present key that did not suffice. */
  #looks = 0;
  #hasReadKey = false;
  #keyBytes = 0;
  /** A key was found that has no room in the page. */
  #isCut = false;

  /** `done` gets nothing if the pattern takes too long. */
  constructor(parts: SearchParts, folder: Folder, pattern: Pattern, done: (page: TreePage | undefined) => void) {
    this.#parts = parts;
    this.#folder = folder;
    this.#pattern = pattern;
    this.#done = done;
    this.#at = laterOf(folder.prefix, folder.from);
  }

  step(nowMs: number): number {
    if (this.#sinceMs < 0) this.#sinceMs = nowMs;
    const isFull = () => this.#isCut || this.#entries.length >= this.#folder.limit;
    const isStuck = () => this.#looks > looksMax;
    while (this.#at !== undefined && !isFull() && !isStuck() && this.#parts.nowMs() - nowMs < sliceMs)
      this.#at = this.#look(this.#at);
    // The next page begins with the key that was not read to its end, so it must not be the first one again.
    const isLate = nowMs - this.#sinceMs >= answerMs && (this.#hasReadKey || this.#looks === 0);
    if (this.#at !== undefined && !isFull() && !isStuck() && !isLate) return 0;
    this.#done(isStuck() ? undefined : { entries: this.#entries, next: this.#at });
    return Number.POSITIVE_INFINITY;
  }

  /** Looks at a few keys from `from` on. Returns where to go on. */
  #look(from: Bytes): Bytes | undefined {
    const { store, readable } = this.#parts;
    const { prefix, revision, limit } = this.#folder;
    const effort = { left: effortEach };
    for (const { start, end } of within(readable, { start: from, end: endOfPrefix(prefix) })) {
      let stop: Bytes | undefined;
      const cut = store.index.scan(
        start,
        end,
        revision,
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
