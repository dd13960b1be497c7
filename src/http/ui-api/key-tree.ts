/**
 * Lists a key folder: its direct children, with the number of keys below each subfolder. A folder is a prefix up to a
 * slash.
 *
 *     /registry/pods/default/a      under "/registry/" are the folder "pods/" with 2 keys, and the key "leader"
 *     /registry/pods/default/b
 *     /registry/leader
 *
 * The index counts a subfolder without visiting its keys, so the cost does not depend on its size. That works only at
 * the latest revision; at older ones, only small folders are counted. Keys that the caller may not read are neither
 * listed nor counted.
 */

import type { KeyRange } from '../../auth/key-range.js';
import { type Bytes, compareBytes } from '../../base/bytes.js';
import type { LeaseId } from '../../base/ids.js';
import { compareEnds, endOfKey, endOfPrefix } from '../../base/keys/range-ends.js';
import type { KeyIndex, KeyState, KeyVisitor } from '../../mvcc/key-index.js';

export type TreeEntry =
  | {
      readonly kind: 'folder';
      readonly key: Bytes;
      /** The count and the size are undefined if the folder is too large to add up. */
      readonly keys: number | undefined;
      readonly storedBytes: number | undefined;
    }
  | KeyEntry;

export interface KeyEntry {
  readonly kind: 'key';
  readonly key: Bytes;
  readonly revision: number;
  readonly version: number;
  readonly lease: LeaseId;
  /** The stored size of the key, its value and its revision numbers. */
  readonly storedBytes: number;
}

export interface TreePage {
  readonly entries: readonly TreeEntry[];
  /** Continue from this key. Undefined at the end of the folder. */
  readonly next: Bytes | undefined;
}

/** Deleted keys stay in the index until the next compaction. A page ends early after skipping this many. */
const skippedMax = 20_000;
const slash = 0x2f;
/** The limit on a page's total key length, because a page is built in one turn. */
export const pageKeyBytesMax = 256 * 1024;

/** Small folders are summed key by key, until the page has visited this many keys. */
const summedMax = 20_000;
/** The number of keys per index scan. */
const keysPerScan = 20;

export interface FolderQuery {
  readonly prefix: Bytes;
  /** The key at which the page starts. Any key before the prefix selects the first page. */
  readonly from: Bytes;
  readonly limit: number;
  /** The revision to read at, or 0 for the latest. */
  readonly revision: number;
}

export function listFolder(index: KeyIndex, readable: readonly KeyRange[], folder: FolderQuery): TreePage {
  const { prefix, from, limit, revision } = folder;
  const end = endOfPrefix(prefix);
  const entries: TreeEntry[] = [];
  let at = maxKey(prefix, from);
  const scanner = new LimitedScanner(index, revision, skippedMax);
  let keyBytes = 0;
  let next: Bytes | undefined;
  const sizer = new FolderSizer(index, readable, revision);
  for (const range of intersectRanges(readable, { start: at, end })) {
    at = maxKey(at, range.start);
    while (range.end === undefined || compareBytes(at, range.end) < 0) {
      if (entries.length >= limit || scanner.left <= 0) return { entries, next: at };
      let subfolder: Bytes | undefined;
      const resumeKey = scanner.scan(at, range.end, (key, state) => {
        if (keyBytes >= pageKeyBytesMax) {
          next = shortestResumeKey(at, key);
          return false;
        }
        subfolder = folderOf(key, prefix);
        keyBytes += (subfolder ?? key).length;
        if (subfolder !== undefined) return false;
        at = endOfKey(key);
        entries.push(entryOf(key, state));
        return entries.length < limit;
      });
      if (next !== undefined) return { entries, next };
      if (subfolder !== undefined) {
        const subtree = { start: subfolder, end: endOfPrefix(subfolder) };
        entries.push({ kind: 'folder', key: subfolder, ...sizer.of(subtree) });
        if (subtree.end === undefined) return { entries, next: undefined };
        at = subtree.end;
      } else if (resumeKey !== undefined) at = resumeKey;
      else if (entries.length < limit) break;
    }
  }
  return { entries, next: undefined };
}

/** The shortest prefix of `key` that sorts at or after `from`. It is kept short to fit in the next request's URL. */
export function shortestResumeKey(from: Bytes, key: Bytes): Bytes {
  let shared = 0;
  while (shared < from.length && from[shared] === key[shared]) shared++;
  return key.slice(0, shared + 1);
}

export function countWithin(index: KeyIndex, readable: readonly KeyRange[], bounds: KeyRange): number {
  let keys = 0;
  for (const { start, end } of intersectRanges(readable, bounds)) keys += index.count(start, end, 0);
  return keys;
}

/** Index scans that share one limit on the number of keys visited. */
class LimitedScanner {
  constructor(
    readonly index: KeyIndex,
    readonly revision: number,
    public left: number,
  ) {}

  /**
   * Scans a range, and returns the key to resume from if it stopped early. It scans a few keys at a time, because the
   * index does not report the deleted keys that it skips.
   */
  scan(start: Bytes, end: Bytes | undefined, visit: KeyVisitor): Bytes | undefined {
    for (let at = start; ;) {
      const resumeKey = this.index.scan(at, end, this.revision, visit, keysPerScan)?.slice();
      this.left -= resumeKey === undefined ? 1 : keysPerScan;
      if (resumeKey === undefined || this.left <= 0) return resumeKey;
      at = resumeKey;
    }
  }
}

class FolderSizer {
  readonly #scanner: LimitedScanner;

  constructor(
    readonly index: KeyIndex,
    readonly readable: readonly KeyRange[],
    readonly revision: number,
  ) {
    this.#scanner = new LimitedScanner(index, revision, summedMax);
  }

  of(folder: KeyRange): { readonly keys: number | undefined; readonly storedBytes: number | undefined } {
    const counted = this.revision === 0 ? countWithin(this.index, this.readable, folder) : undefined;
    const unknown = { keys: counted, storedBytes: undefined };
    if ((counted ?? 1) > this.#scanner.left) return unknown;
    let [keys, storedBytes] = [0, 0];
    const add = (_: Bytes, state: KeyState) => {
      keys++;
      storedBytes += state.storedBytes;
      return true;
    };
    for (const { start, end } of intersectRanges(this.readable, folder))
      if (this.#scanner.scan(start, end, add) !== undefined) return unknown;
    return { keys, storedBytes };
  }
}

export function entryOf(key: Bytes, { main, version, lease, storedBytes }: KeyState): KeyEntry {
  return { kind: 'key', key: key.slice(), revision: main, version, lease, storedBytes };
}

/** Truncates `key` at the first slash after the prefix. A leading slash counts as part of the name. */
function folderOf(key: Bytes, prefix: Bytes): Bytes | undefined {
  const endsInName = prefix.length > 0 && prefix.at(-1) !== slash;
  const at = key.indexOf(slash, prefix.length + (endsInName ? 0 : 1));
  return at < 0 ? undefined : key.slice(0, at + 1);
}

/** Intersects `ranges` with `bounds`. */
export function* intersectRanges(ranges: readonly KeyRange[], bounds: KeyRange): Iterable<KeyRange> {
  for (const range of ranges) {
    const start = maxKey(range.start, bounds.start);
    const end = compareEnds(range.end, bounds.end) < 0 ? range.end : bounds.end;
    if (end === undefined || compareBytes(start, end) < 0) yield { start, end };
  }
}

export const maxKey = (a: Bytes, b: Bytes): Bytes => (compareBytes(a, b) < 0 ? b : a);
