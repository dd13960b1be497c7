/**
 * Reads an LMDB file directly. The native library uses mmap, and crashes the process on a corrupt file.
 *
 * Nothing in the file is trusted. Each field is checked against its page and each page against the file. Keys must
 * increase, and a tree must have as many pages and entries as its header says, so every walk terminates. A violation is
 * thrown as an `LmdbError` that names the page. LMDB has no checksums, so the caller must verify the entries' contents.
 */
import { type Bytes, compareBytes, noBytes, text } from '../../../base/bytes.js';
import type { DatabaseSource } from '../../../formats/database-source.js';
import {
  checkMetaPage,
  fileFlags,
  LmdbError,
  lateSyncFlag,
  type Meta,
  metaBytes,
  nodeFlag,
  pageHeaderBytes,
  readMeta,
  readTree,
  type Tree,
  treeBytes,
} from './format.js';
import { LmdbPage } from './page.js';

/** Receives each entry of a scan. It may keep `key` and `value`. */
export type EntryVisitor = (key: Bytes, value: Bytes) => void;

/** What a walk has counted, to be compared with its tree's header. */
interface Walk {
  readonly visit: (page: LmdbPage, i: number) => void;
  branchPages: number;
  leafPages: number;
  entries: number;
  lastKey: Bytes;
}

/** LMDB's own limit. */
const depthMax = 32;
/** How far `lastPage` may lie past the end of the file. Pages that are freed before being written cause such a gap. */
const unwrittenPagesMax = 1 << 18;

export class LmdbFile {
  readonly meta: Meta;
  readonly #source: DatabaseSource;
  #overflowPages = 0;

  /** `bootId` identifies the current boot of this machine. See `Meta.bootId`. */
  constructor(source: DatabaseSource, bootId: bigint) {
    this.#source = source;
    this.meta = currentMeta(source, bootId);
  }

  /** Visits the entries of a named tree in key order. A missing tree has none. */
  scan(name: string, visit: EntryVisitor): void {
    const found = this.#trees().get(`${name}\0`);
    if (found === undefined) return;
    this.#walk(found, (page, i) => visit(page.key(i), this.#value(page, i)));
  }

  treeNames(): string[] {
    return [...this.#trees().keys()].map((name) => (name.endsWith('\0') ? name.slice(0, -1) : `${name}?`));
  }

  #trees(): ReadonlyMap<string, Tree> {
    const trees = new Map<string, Tree>();
    this.#walk(this.meta.main, (page, i) => {
      if (page.flags(i) !== nodeFlag.tree || page.valueBytes(i) !== treeBytes)
        throw new LmdbError(page.id, 'no tree where one belongs');
      const tree = readTree(page.bytes, page.keyEnd(i));
      // With other flags, LMDB would use a different key order, and miss entries.
      if (tree.flags !== 0) throw new LmdbError(page.id, `a tree of unknown kind ${tree.flags}`);
      trees.set(text(page.key(i)), tree);
    });
    return trees;
  }

  #walk(tree: Tree, visit: Walk['visit']): void {
    if (tree.root === undefined) {
      if (tree.entries + tree.depth > 0) throw new LmdbError(0, 'a tree with entries has no root');
      return;
    }
    if (tree.depth < 1 || tree.depth > depthMax) throw new LmdbError(tree.root, `a tree of depth ${tree.depth}`);
    const walk: Walk = { visit, branchPages: 0, leafPages: 0, entries: 0, lastKey: noBytes };
    this.#overflowPages = 0;
    this.#descend(tree.root, tree.depth, walk);
    const { root } = tree;
    const checkCount = (what: string, found: number, recorded: number) => {
      if (found !== recorded) throw new LmdbError(root, `the tree below has ${found} ${what}, not ${recorded}`);
    };
    checkCount('entries', walk.entries, tree.entries);
    checkCount('branch pages', walk.branchPages, tree.branchPages);
    checkCount('leaf pages', walk.leafPages, tree.leafPages);
    checkCount('overflow pages', this.#overflowPages, tree.overflowPages);
  }

  #descend(id: number, levels: number, walk: Walk): void {
    const isLeaf = levels <= 1;
    const page = new LmdbPage({ source: this.#source, meta: this.meta }, id, isLeaf);
    if (isLeaf) walk.leafPages++;
    else walk.branchPages++;
    // A damaged tree could otherwise lead in circles.
    if (walk.leafPages + walk.branchPages > this.meta.lastPage) throw new LmdbError(id, 'is part of a loop');
    for (let i = 0; i < page.count; i++) {
      if (!isLeaf) {
        // The first key of a branch is not used.
        if (i > 0) checkKeyOrder(walk, page.key(i), id);
        this.#descend(page.child(i), levels - 1, walk);
        continue;
      }
      checkKeyOrder(walk, page.key(i), id, i === 0);
      walk.entries++;
      walk.visit(page, i);
    }
  }

  #value(page: LmdbPage, i: number): Bytes {
    const value = page.value(i, (_, pages) => {
      this.#overflowPages += pages;
    });
    return page.flags(i) === 0 ? value.slice() : value;
  }
}

/** Throws unless keys increase. `mayEqual` is for a leaf's first key, which may equal its parent's separator key. */
function checkKeyOrder(walk: Walk, key: Bytes, id: number, mayEqual = false): void {
  const order = compareBytes(walk.lastKey, key);
  if (order > 0 || (order === 0 && !mayEqual)) throw new LmdbError(id, 'its keys do not rise');
  walk.lastKey = key;
}

/** Returns the meta page that LMDB would choose when it opens the file. */
function currentMeta(source: DatabaseSource, bootId: bigint): Meta {
  const headBytes = pageHeaderBytes + metaBytes;
  if (source.sizeBytes < headBytes) throw new LmdbError(0, 'is cut off');
  const metaAt = (offset: number) => readMeta(source.read(offset + pageHeaderBytes, metaBytes));
  const error = checkMetaPage(source.read(0, headBytes), 0);
  if (error !== undefined) throw new LmdbError(0, error);
  const first = metaAt(0);
  const { pageBytes } = first;
  if (pageBytes < 512 || pageBytes > 65536 || source.sizeBytes < 2 * pageBytes)
    throw new LmdbError(0, `has pages of ${pageBytes} bytes`);
  const secondError = checkMetaPage(source.read(pageBytes, headBytes), 1);
  if (secondError !== undefined) throw new LmdbError(1, secondError);
  const second = metaAt(pageBytes);
  for (const [id, { txid, pageBytes: found }] of [first, second].entries()) {
    if (txid !== 0n && txid % 2n !== BigInt(id)) throw new LmdbError(id, `belongs to transaction ${txid}`);
    if (found !== pageBytes) throw new LmdbError(id, `has pages of ${found} bytes`);
  }
  // A system crash may lose unsynced transactions, so the last synced one has a meta page copy of its own.
  const synced = metaAt(pageBytes / 2);
  if (synced.txid > first.txid && synced.txid > second.txid)
    throw new LmdbError(0, `says that the unknown transaction ${synced.txid} was synced`);
  // Validate every meta page, because LMDB may read the flags and file size from a stale one.
  for (const meta of synced.txid === 0n ? [first, second] : [first, second, synced]) {
    if ((meta.free.flags & ~lateSyncFlag) !== fileFlags || meta.main.flags !== 0)
      throw new LmdbError(0, 'has unknown flags');
    if (meta.pageBytes !== pageBytes || meta.lastPage > source.sizeBytes / pageBytes + unwrittenPagesMax)
      throw new LmdbError(0, `describes a file of ${meta.lastPage} pages of ${meta.pageBytes} bytes`);
  }
  return pickMeta(pickMeta(first, second, bootId), synced, bootId);
}

function pickMeta(one: Meta, other: Meta, bootId: bigint): Meta {
  if (other.txid === 0n) return one;
  const [older, newest] = one.txid >= other.txid ? [other, one] : [one, other];
  return (newest.bootId !== 0n && newest.bootId === bootId) || !newest.isSyncedLate ? newest : older;
}
