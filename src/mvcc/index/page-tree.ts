/**
 * A B+tree of slotted pages that knows the number of live keys in each subtree.
 *
 * `locate` searches for a key and records the path: the pages from the root down, the leaf, and the position in it. The
 * methods that follow (`insertHere`, `widenHere`, `addLive`, `rankHere`...) work on that path. When a page is full, one
 * page is split at a time, starting at the first level whose parent has space, and then the key is located again.
 *
 * Invariant: every key that may ever be added to a page begins with the page's prefix. Its two fences, which are the
 * separators around it in the inner pages above, both begin with the prefix. They may share more than that.
 */
import type { Bytes } from '../../base/bytes.js';
import { noBytes } from '../../base/bytes.js';
import { KeyBuffer } from './key-buffer.js';
import { LongKeys } from './long-keys.js';
import { noPage, PagePool } from './pages.js';
import {
  deadBit,
  innerKind,
  leafKind,
  longTail,
  paddedBytes,
  pageCapacity,
  SlottedPage,
  sharedPrefixLength,
  tailBytes,
  tailsOf,
} from './slotted-page.js';

/** A page with fewer used bytes than this is merged with a neighbour if possible. */
const mergeThresholdBytes = Math.floor(pageCapacity / 3);
const unbounded = -1;

export class PageTree {
  readonly pool: PagePool;
  readonly longKeys: LongKeys;
  root: number;
  /** Number of levels above the leaves. */
  height = 0;
  /** Result of the last `locate`: the leaf, and the first position whose key is not below the searched one. */
  readonly leaf: SlottedPage;
  position = 0;

  /** The path to the leaf: the inner page of each level, and the index of the child that was taken. */
  readonly #pathPages: number[] = [];
  readonly #pathIndexes: number[] = [];
  /** Page and position of the last insertion. Used to detect sequential inserts. */
  #lastInsertPage = noPage;
  #lastInsertPosition = 0;

  readonly #node: SlottedPage;
  readonly #other: SlottedPage;
  readonly #parent: SlottedPage;
  readonly #scratch: SlottedPage;
  #scratchPage: number;
  readonly #low = new KeyBuffer();
  readonly #high = new KeyBuffer();
  readonly #separator = new KeyBuffer();

  constructor(chunkPagesLog2?: number) {
    this.pool = new PagePool(chunkPagesLog2);
    this.longKeys = new LongKeys(this.pool);
    const newPageView = () => new SlottedPage(this.pool, this.longKeys);
    this.leaf = newPageView();
    this.#node = newPageView();
    this.#other = newPageView();
    this.#parent = newPageView();
    this.#scratch = newPageView();
    this.#scratchPage = this.pool.allocate();
    this.#scratch.create(this.#scratchPage, leafKind, noBytes, 0, noPage);
    this.root = this.pool.allocate();
    this.leaf.create(this.root, leafKind, noBytes, 0, noPage);
  }

  /** Moves the path to `key`. Returns true when exactly this key exists. */
  locate(key: Bytes): boolean {
    const { leaf } = this;
    let page = this.root;
    for (let level = 0; level < this.height; level++) {
      leaf.open(page);
      const at = leaf.search(key, 1);
      const index = leaf.found ? at : at - 1;
      this.#pathPages[level] = page;
      this.#pathIndexes[level] = index;
      page = leaf.chunk.words[leaf.entryAt(index) >>> 2] as number;
    }
    leaf.open(page);
    this.position = leaf.search(key, 0);
    return leaf.found;
  }

  /** Inserts the located key. Returns the offset of its uninitialized entry in the leaf's chunk. */
  insertHere(key: Bytes, tails: number): number {
    const { leaf } = this;
    while (!leaf.hasSpace(leaf.entryBytesFor(key.length, tails))) {
      this.#split(this.height, key);
      this.locate(key);
    }
    this.#lastInsertPage = leaf.page;
    this.#lastInsertPosition = this.position;
    return leaf.insert(this.position, key, key.length, tails, this.#scratch);
  }

  /** Adds zeroed tails to the located entry. Returns its new start. */
  widenHere(key: Bytes, tails: number): number {
    const { leaf } = this;
    const oldTails = tailsOf(leaf.shapeOf(leaf.entryAt(this.position)));
    const grown = (tailBytes[oldTails | tails] as number) - (tailBytes[oldTails] as number);
    while (!leaf.hasSpace(grown)) {
      this.#split(this.height, noBytes);
      this.locate(key);
    }
    return leaf.widen(this.position, tails, this.#scratch);
  }

  /** Removes the entry at `position` of the located leaf. Call `rebalanceHere` after the last removal. */
  removeAt(position: number): void {
    this.leaf.remove(position);
  }

  /**
   * Merges the located leaf with a neighbour if both fit into one page, and does the same for the levels above. The
   * path is invalid afterwards.
   */
  rebalanceHere(): void {
    this.#rebalance(this.height);
  }

  /** Adds `delta` to the number of live keys of every subtree on the path. */
  addLive(delta: number): void {
    const node = this.#node;
    for (let level = 0; level < this.height; level++) {
      node.open(this.#pathPages[level] as number);
      const word = (node.entryAt(this.#pathIndexes[level] as number) >>> 2) + 1;
      node.chunk.words[word] = (node.chunk.words[word] as number) + delta;
    }
  }

  /** Number of live keys before the located position. */
  rankHere(): number {
    const node = this.#node;
    let rank = 0;
    for (let level = 0; level < this.height; level++) {
      node.open(this.#pathPages[level] as number);
      rank += countLiveInChildren(node, this.#pathIndexes[level] as number);
    }
    return rank + countLiveInLeaf(this.leaf, this.position);
  }

  /** Returns the leaf of the live key that has `rank` live keys before it. That key must exist. */
  leafOfRank(rank: number): number {
    const node = this.#node;
    let page = this.root;
    for (let level = 0, left = rank; level < this.height; level++) {
      node.open(page);
      const { words } = node.chunk;
      let word = node.entryAt(0) >>> 2;
      for (let index = 1; left >= (words[word + 1] as number); index++) {
        left -= words[word + 1] as number;
        word = node.entryAt(index) >>> 2;
      }
      page = words[word] as number;
    }
    return page;
  }

  /** Copies the lower bound of the next leaf into `into`. Returns false when the located leaf is the last. */
  nextLeafKey(into: KeyBuffer): boolean {
    this.#highFence(this.height, into);
    return into.length !== unbounded;
  }

  /** Restores a saved tree whose pages have already been loaded into the pool. */
  restore(root: number, height: number, scratchPage: number): void {
    this.root = root;
    this.height = height;
    this.#scratchPage = scratchPage;
    this.#scratch.open(scratchPage);
  }

  /** The page that defragmentation and splits use as scratch space. It holds no key of the tree. */
  get scratchPage(): number {
    return this.#scratchPage;
  }

  /** Copies the lower bound of the path's page at `level` into `into`. */
  #lowFence(level: number, into: KeyBuffer): void {
    for (let above = level - 1; above >= 0; above--) {
      const index = this.#pathIndexes[above] as number;
      if (index === 0) continue;
      this.#other.open(this.#pathPages[above] as number);
      this.#other.keyInto(index, into);
      return;
    }
    into.length = unbounded;
  }

  #highFence(level: number, into: KeyBuffer): void {
    for (let above = level - 1; above >= 0; above--) {
      const index = (this.#pathIndexes[above] as number) + 1;
      this.#other.open(this.#pathPages[above] as number);
      if (index === this.#other.count) continue;
      this.#other.keyInto(index, into);
      return;
    }
    into.length = unbounded;
  }

  /**
   * Splits the path's page at `level`. If its parent is full, splits the nearest ancestor whose own parent has space
   * instead. `key` is the key to be inserted.
   */
  #split(level: number, key: Bytes): void {
    if (level === 0) {
      this.#growRoot();
      return;
    }
    const node = this.#node;
    const parent = this.#parent;
    const page = level === this.height ? this.leaf.page : (this.#pathPages[level] as number);
    node.open(page);
    const at = this.#splitPosition(node, level, key);
    parent.open(this.#pathPages[level - 1] as number);
    if (!parent.hasSpace(parent.entryBytesFor(this.#separator.length, 0))) {
      this.#split(level - 1, noBytes);
      return;
    }
    const right = this.#moveToNewPage(level, at);
    node.open(page);
    const index = this.#pathIndexes[level - 1] as number;
    const left = parent.entryAt(index) >>> 2;
    parent.chunk.words[left + 1] = liveKeysOf(node);
    const entry = parent.insert(index + 1, this.#separator.bytes, this.#separator.length, 0, this.#scratch) >>> 2;
    node.open(right);
    parent.chunk.words[entry] = right;
    parent.chunk.words[entry + 1] = liveKeysOf(node);
  }

  /**
   * Returns the position at which to split, and puts the shortest possible separator into `#separator`. Sequential
   * inserts split at the end, so that the left page stays full.
   */
  #splitPosition(node: SlottedPage, level: number, key: Bytes): number {
    const { count } = node;
    if (level < this.height) {
      const isRightmost = this.#pathIndexes[level] === count - 1;
      const at = isRightmost ? count - 1 : midpointOf(node);
      node.keyInto(at, this.#separator);
      return at;
    }
    const atEnd = key.length > 0 && this.position === count;
    const isSequential = this.#lastInsertPage === node.page && this.#lastInsertPosition === count - 1;
    const at = atEnd && (isSequential || node.next === noPage) ? count : midpointOf(node);
    node.keyInto(at - 1, this.#low);
    if (at === count) this.#separator.copyFrom(key);
    else node.keyInto(at, this.#separator);
    let shared = 0;
    while (shared < this.#low.length && this.#low.bytes[shared] === this.#separator.bytes[shared]) shared++;
    this.#separator.length = shared + 1;
    return at;
  }

  /** Moves the entries from `at` on to a new page and returns it. The caller adds the page to the parent. */
  #moveToNewPage(level: number, at: number): number {
    const left = this.#node;
    const right = this.#other;
    const original = this.#scratch;
    const separator = this.#separator;
    this.#lowFence(level, this.#low);
    this.#highFence(level, this.#high);
    original.copyFrom(left);
    const page = this.pool.allocate();
    const { kind, next, count } = original;
    const isLeaf = kind === leafKind;
    const leftPrefix = original.prefixLengthFor(sharedPrefixLength(this.#low, separator), 0, at);
    left.create(left.page, kind, separator.bytes, leftPrefix, isLeaf ? page : noPage);
    left.append(original, 0, at);
    const rightPrefix = original.prefixLengthFor(sharedPrefixLength(separator, this.#high), at, count);
    right.create(page, kind, separator.bytes, rightPrefix, next);
    if (isLeaf) right.append(original, at, count);
    else {
      this.#appendChild(right, noBytes, 0, original, at);
      this.#freeLongKey(original, at); // It is copied to `separator`, which goes to the parent.
      right.append(original, at + 1, count);
    }
    return page;
  }

  /** Appends the child at `position` of `source` to `to`, under another key. */
  #appendChild(to: SlottedPage, key: Bytes, keyLength: number, source: SlottedPage, position: number): void {
    const read = source.entryAt(position) >>> 2;
    // A page that was just written has no garbage, so `insert` does not defragment it and needs no scratch page.
    const entry = to.insert(to.count, key, keyLength, 0, to) >>> 2;
    to.chunk.words[entry] = source.chunk.words[read] as number;
    to.chunk.words[entry + 1] = source.chunk.words[read + 1] as number;
  }

  #freeLongKey(page: SlottedPage, position: number): void {
    const entry = page.entryAt(position);
    const shape = page.shapeOf(entry);
    if (tailsOf(shape) & longTail) this.longKeys.remove(page.chunk.words[page.tailsAt(entry, shape)] as number);
  }

  #growRoot(): void {
    const root = this.#node;
    root.open(this.root);
    const live = liveKeysOf(root);
    const page = this.pool.allocate();
    root.create(page, innerKind, noBytes, 0, noPage);
    const entry = root.insert(0, noBytes, 0, 0, root) >>> 2;
    root.chunk.words[entry] = this.root;
    root.chunk.words[entry + 1] = live;
    this.root = page;
    this.height++;
  }

  #rebalance(level: number): void {
    if (level === 0) {
      this.#collapseRoot();
      return;
    }
    this.#node.open(level === this.height ? this.leaf.page : (this.#pathPages[level] as number));
    if (this.#node.usedBytes >= mergeThresholdBytes) return;
    this.#parent.open(this.#pathPages[level - 1] as number);
    const index = this.#pathIndexes[level - 1] as number;
    const merged =
      (index + 1 < this.#parent.count && this.#merge(level, index)) || (index > 0 && this.#merge(level, index - 1));
    if (merged) this.#rebalance(level - 1);
  }

  /** Replaces a root that has only one child by that child. */
  #collapseRoot(): void {
    const root = this.#node;
    for (root.open(this.root); this.height > 0 && root.count === 1; root.open(this.root)) {
      const child = root.chunk.words[root.entryAt(0) >>> 2] as number;
      this.pool.free(this.root);
      this.root = child;
      this.height--;
    }
  }

  /** Merges the child after `index` into the child at `index`. Returns false if they do not fit into one page. */
  #merge(level: number, index: number): boolean {
    const parent = this.#parent;
    const left = this.#node;
    const right = this.#other;
    this.#pathIndexes[level - 1] = index;
    this.#lowFence(level, this.#low);
    this.#pathIndexes[level - 1] = index + 1;
    this.#highFence(level, this.#high);
    const prefixLength = sharedPrefixLength(this.#low, this.#high);
    const leftEntry = parent.entryAt(index) >>> 2;
    const rightEntry = parent.entryAt(index + 1) >>> 2;
    const { words } = parent.chunk;
    left.open(words[leftEntry] as number);
    right.open(words[rightEntry] as number);
    const isLeaf = left.kind === leafKind;
    if (!isLeaf) parent.keyInto(index + 1, this.#separator);
    const rightStart = isLeaf ? 0 : 1;
    const neededBytes =
      left.sizeWithPrefix(prefixLength, 0, left.count) +
      right.sizeWithPrefix(prefixLength, rightStart, right.count) +
      (isLeaf ? 0 : left.entryBytesFor(this.#separator.length, 0, prefixLength));
    if (neededBytes + paddedBytes(prefixLength) > pageCapacity) return false;

    const original = this.#scratch;
    original.copyFrom(left);
    left.create(left.page, original.kind, this.#low.bytes, prefixLength, right.next);
    left.append(original, 0, original.count);
    if (!isLeaf) this.#appendChild(left, this.#separator.bytes, this.#separator.length, right, 0);
    left.append(right, rightStart, right.count);
    words[leftEntry + 1] = (words[leftEntry + 1] as number) + (words[rightEntry + 1] as number);
    parent.remove(index + 1);
    this.pool.free(right.page);
    return true;
  }
}

/** The position that splits the page into two halves of about the same size. */
function midpointOf(page: SlottedPage): number {
  const last = page.count - 1;
  const half = page.usedBytes / 2;
  let bytes = 0;
  for (let position = 0; position < last; position++) {
    bytes += page.sizeWithPrefix(page.prefixLength, position, position + 1);
    if (bytes >= half) return position + 1;
  }
  return last;
}

/** Number of live keys in a page and all pages below it. */
function liveKeysOf(page: SlottedPage): number {
  return page.kind === leafKind ? countLiveInLeaf(page, page.count) : countLiveInChildren(page, page.count);
}

/** Number of live keys among the first `count` entries of a leaf. */
function countLiveInLeaf(page: SlottedPage, count: number): number {
  let live = 0;
  for (let position = 0; position < count; position++) {
    const word = page.chunk.words[(page.entryAt(position) >>> 2) + 1] as number;
    if (word < deadBit) live++;
  }
  return live;
}

/** Number of live keys below the first `count` children of an inner page. */
function countLiveInChildren(page: SlottedPage, count: number): number {
  let live = 0;
  for (let index = 0; index < count; index++) live += page.chunk.words[(page.entryAt(index) >>> 2) + 1] as number;
  return live;
}
