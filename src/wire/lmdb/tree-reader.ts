/**
 * Looks up keys in one tree of an LMDB file, and checks each page on the way. `LmdbFile` checks whole trees instead.
 *
 * A page must be no newer than its parent, because LMDB copies the whole path to a page that it changes. Its keys must
 * lie between those that its parent has for it and for the next page. A violation is thrown as an `LmdbFault`.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { LmdbFault, nodeFlag, type Tree } from './format.js';
import { eachFreeRun, LmdbPage, type PageSource } from './page.js';

/** Returns false to end the scan. */
export type ScanVisitor = (key: Bytes, value: Bytes) => unknown;

/** Throws if an entry is damaged. Its key is `bytes[start, keyEnd)`, and its value is `bytes[keyEnd, end)`. */
export type EntryCheck = (bytes: Bytes, start: number, keyEnd: number, end: number) => void;

interface Node {
  readonly page: LmdbPage;
  /** 1 for a leaf. */
  readonly level: number;
  /** All keys below are in [low, high). */
  readonly low: Bytes;
  readonly high: Bytes | undefined;
  readonly parent: Node | undefined;
  readonly position: number;
  /** Those that lookups have read. */
  readonly children: Map<number, Node>;
  /** What the removals so far leave in the page. */
  leftBytes: number;
}

const cachedPagesMax = 1024;

/** It keeps the pages of its lookups, so it is meant for one read or one transaction. */
export class TreeReader {
  readonly #file: PageSource;
  readonly #tree: Tree;
  readonly #check: EntryCheck;
  #root: Node | undefined;
  #cachedPages = 0;

  constructor(file: PageSource, tree: Tree, check: EntryCheck) {
    this.#file = file;
    this.#tree = tree;
    this.#check = check;
  }

  /** Checks the pages that LMDB reads to replace the entry. With `isRemoval`, also those that it may merge them with. */
  get(key: Uint8Array, isRemoval = false): Bytes | undefined {
    let node = this.#top();
    if (node === undefined) return undefined;
    while (node.level > 1) node = this.#cachedChild(node, floorOf(node.page, key));
    const at = floorOf(node.page, key);
    if (at < 0 || compareKey(node.page, at, key) !== 0) return undefined;
    if (isRemoval) this.#checkRemoval(node, at);
    return this.#value(node.page, at);
  }

  /** Visits the entries in [from, to). */
  scan(from: Uint8Array, to: Uint8Array, visit: ScanVisitor): void {
    const below = (node: Node): boolean => {
      const { page } = node;
      for (let i = Math.max(0, floorOf(page, from)); i < page.count; i++) {
        if ((page.isLeaf || i > 0) && compareKey(page, i, to) >= 0) return false;
        if (page.isLeaf && compareKey(page, i, from) < 0) continue;
        if ((page.isLeaf ? visit(page.key(i), this.#value(page, i)) : below(this.#child(node, i))) === false)
          return false;
      }
      return true;
    };
    const root = this.#top();
    if (root !== undefined) below(root);
  }

  #top(): Node | undefined {
    const { root, depth } = this.#tree;
    if (root !== undefined && (this.#root === undefined || this.#cachedPages > cachedPagesMax)) {
      this.#root = this.#read(root, { level: depth, low: noBytes, high: undefined, parent: undefined, position: 0 });
      this.#cachedPages = 0;
    }
    return this.#root;
  }

  #cachedChild(parent: Node, position: number): Node {
    let child = parent.children.get(position);
    if (child === undefined) {
      child = this.#child(parent, position);
      parent.children.set(position, child);
      this.#cachedPages++;
    }
    return child;
  }

  #child(parent: Node, position: number): Node {
    const { page } = parent;
    const low = position === 0 ? parent.low : page.key(position);
    const high = position + 1 === page.count ? parent.high : page.key(position + 1);
    return this.#read(page.child(position), { level: parent.level - 1, low, high, parent, position });
  }

  #read(id: number, { level, low, high, parent, position }: Omit<Node, 'page' | 'children' | 'leftBytes'>): Node {
    const page = new LmdbPage(this.#file, id, level <= 1);
    if (page.nodeBytes !== page.filledBytes) throw new LmdbFault(id, 'its entries do not fill it');
    if (parent !== undefined && page.txid > parent.page.txid) throw new LmdbFault(id, 'is newer than its parent');
    checkOrder(page, low, high);
    for (let i = 0; page.isLeaf && i < page.count; i++)
      if (page.flags(i) === 0) this.#check(page.bytes, page.keyStart(i), page.keyEnd(i), page.end(i));
      else if (page.flags(i) !== nodeFlag.overflow)
        throw new LmdbFault(id, `an entry of unknown kind ${page.flags(i)}`);
    return { page, level, low, high, parent, position, children: new Map(), leftBytes: page.nodeBytes };
  }

  /** A large value has pages of its own, so it is checked only when it is needed. */
  #value(page: LmdbPage, i: number): Bytes {
    const value = page.value(i);
    if (page.flags(i) === 0) return value;
    const key = page.key(i);
    const entry = new Uint8Array(key.length + value.length);
    entry.set(key);
    entry.set(value, key.length);
    this.#check(entry, 0, key.length, entry.length);
    return value;
  }

  /** LMDB refills a page from a sibling when less than a quarter of it is left. That may shrink the parent too. */
  #checkRemoval(node: Node, at: number): void {
    const { page, parent, position } = node;
    node.leftBytes -= page.sizeOf(at);
    if (parent === undefined || node.leftBytes > page.bytes.length / 3) return;
    for (const sibling of [position - 1, position + 1])
      if (sibling >= 0 && sibling < parent.page.count) this.#cachedChild(parent, sibling);
    this.#checkRemoval(parent, position);
  }
}

/** Checks the tree of free pages from its newest entry on, where LMDB uses it, until `bytesMax` have been read. */
export function checkNewestFreePages(file: PageSource, bytesMax: number): void {
  const { free, lastPage } = file.meta;
  let leftBytes = bytesMax;
  const check = (id: number, level: number) => {
    const page = new LmdbPage(file, id, level <= 1);
    for (let i = page.count - 1; i >= 0 && leftBytes > 0; i--) {
      if ((page.isLeaf || i > 0) && page.key(i).length !== 8) throw new LmdbFault(id, 'a key of the wrong length');
      if (page.isLeaf) eachFreeRun(page.value(i), { id, lastPage }, () => {});
      else check(page.child(i), level - 1);
      leftBytes -= page.isLeaf ? page.sizeOf(i) + page.valueBytes(i) : 0;
    }
  };
  if (free.root !== undefined) check(free.root, free.depth);
}

/** The first key of a branch is not used. */
function checkOrder(page: LmdbPage, low: Bytes, high: Bytes | undefined): void {
  const [first, last] = [page.isLeaf ? 0 : 1, page.count - 1];
  if (first > last) return;
  let isOrdered = compareKey(page, first, low) >= 0 && (high === undefined || compareKey(page, last, high) < 0);
  for (let i = first; isOrdered && i < last; i++)
    isOrdered = compareKey(page, i, page.bytes, page.keyStart(i + 1), page.keyEnd(i + 1)) < 0;
  if (!isOrdered) throw new LmdbFault(page.id, 'its keys do not rise');
}

/** The last position whose key is not after `key`. In a leaf, -1 if there is none. */
function floorOf(page: LmdbPage, key: Uint8Array): number {
  let low = page.isLeaf ? -1 : 0;
  let high = page.count - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (compareKey(page, middle, key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

function compareKey(page: LmdbPage, i: number, other: Uint8Array, start = 0, end = other.length): number {
  const { bytes } = page;
  const keyStart = page.keyStart(i);
  const length = page.keyEnd(i) - keyStart;
  for (let at = 0; at < length && at < end - start; at++) {
    const order = (bytes[keyStart + at] as number) - (other[start + at] as number);
    if (order !== 0) return order;
  }
  return length - (end - start);
}
