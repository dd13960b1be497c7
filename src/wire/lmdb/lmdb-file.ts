/**
 * Reads an LMDB file without the library, which maps the file into memory and ends the process if it is damaged.
 *
 * Nothing in the file is trusted. Each field is checked against its page and each page against the file. Keys must
 * increase, and a tree must have as many pages and entries as its head says. So every walk ends. A violation is thrown
 * as an `LmdbFault` that names the page. LMDB has no checksums, so what its entries hold must be checked by its owner.
 */
import { type Bytes, compareBytes, noBytes, text } from '../../base/bytes.js';
import type { DatabaseSource } from '../database-source.js';
import {
  fileFlags,
  LmdbFault,
  lateSyncFlag,
  type Meta,
  metaBytes,
  metaFault,
  nodeFlag,
  nodeHeaderBytes,
  pageFlag,
  pageHeaderBytes,
  readMeta,
  readTree,
  type Tree,
  treeBytes,
} from './format.js';

/** The bytes belong to the caller. */
export type EntryVisitor = (key: Bytes, value: Bytes) => void;

interface Node {
  readonly key: Bytes;
  readonly flags: number;
  /** The size of the value in a leaf, the id of the child in a branch. */
  readonly number: number;
  readonly valueAt: number;
}

/** What a walk has met, to be compared with the head of its tree. */
interface Walk {
  readonly visit: (node: Node, page: Bytes, id: number) => void;
  branchPages: number;
  leafPages: number;
  entries: number;
  last: Bytes | undefined;
}

/** LMDB's own limit. */
const depthMax = 32;
/** Pages that were freed before they were written may lie beyond the end of the file, but not this many. */
const unwrittenPagesMax = 1 << 18;

export class LmdbFile {
  readonly meta: Meta;
  readonly #source: DatabaseSource;
  #overflowPages = 0;
  /** All pages that were met. */
  readonly #used = new Set<number>();

  /** `boot` identifies the current boot of this machine. See `Meta.boot`. */
  constructor(source: DatabaseSource, boot: bigint) {
    this.#source = source;
    this.meta = currentMeta(source, boot);
  }

  /** Visits the entries of a named tree in key order. A missing tree has none. */
  scan(name: string, visit: EntryVisitor): void {
    const found = this.#trees().get(`${name}\0`);
    if (found === undefined) return;
    this.#walk(found, (node, page, id) => visit(node.key, this.#value(node, page, id)));
  }

  treeNames(): string[] {
    return [...this.#trees().keys()].map((name) => (name.endsWith('\0') ? name.slice(0, -1) : `${name}?`));
  }

  #trees(): ReadonlyMap<string, Tree> {
    const trees = new Map<string, Tree>();
    this.#walk(this.meta.main, (node, page, id) => {
      if (node.flags !== nodeFlag.tree || node.number !== treeBytes)
        throw new LmdbFault(id, 'no tree where one belongs');
      const tree = readTree(page, node.valueAt);
      // LMDB would search it in another order, and miss entries.
      if (tree.flags !== 0) throw new LmdbFault(id, `a tree of unknown kind ${tree.flags}`);
      trees.set(text(node.key), tree);
    });
    return trees;
  }

  /**
   * Checks the free pages, which a reader does not need but a writer overwrites: none of them may be in a tree that was
   * scanned. An entry holds `count | id...`. A negative number is the length of the run that begins at the next id.
   */
  checkFreePages(): void {
    const free: number[] = [];
    const { lastPage } = this.meta;
    const take = (list: Bytes, id: number) => {
      if (list.length % 8 !== 0) throw new LmdbFault(id, 'a list of free pages of the wrong length');
      const ids = new BigInt64Array(list.slice().buffer);
      const count = Number(ids[0] ?? -1n);
      // There may be room for more.
      if (count < 0 || count >= ids.length) throw new LmdbFault(id, 'a list of free pages of the wrong length');
      for (let at = 1; at <= count; at++) {
        const run = Number(ids[at]) < 0 ? -Number(ids[at++]) : 1;
        const first = Number(ids[at] ?? 0n);
        if (first < 0 || first + run - 1 > lastPage || run > lastPage)
          throw new LmdbFault(id, `lists the free page ${first}, which does not exist`);
        for (let page = first; page > 0 && page < first + run; page++) free.push(page);
      }
    };
    let freedBy = -1n;
    const visit: Walk['visit'] = (node, page, id) => {
      const txid = node.key.length === 8 ? new BigUint64Array(node.key.slice().buffer)[0] : undefined;
      if (txid === undefined || txid <= freedBy) throw new LmdbFault(id, 'its keys do not rise');
      freedBy = txid;
      take(this.#value(node, page, id), id);
    };
    this.#walk(this.meta.free, visit, false);
    const used = free.find((page) => this.#used.has(page));
    if (used !== undefined) throw new LmdbFault(used, 'is in use, but listed as free');
    if (new Set(free).size < free.length) throw new LmdbFault(this.meta.free.root ?? 0, 'a free page is listed twice');
  }

  #walk(tree: Tree, visit: Walk['visit'], isOrdered = true): void {
    if (tree.root === undefined) {
      if (tree.entries + tree.depth > 0) throw new LmdbFault(0, 'a tree with entries has no root');
      return;
    }
    if (tree.depth < 1 || tree.depth > depthMax) throw new LmdbFault(tree.root, `a tree of depth ${tree.depth}`);
    const walk: Walk = { visit, branchPages: 0, leafPages: 0, entries: 0, last: isOrdered ? noBytes : undefined };
    this.#overflowPages = 0;
    this.#descend(tree.root, tree.depth, walk);
    const { root } = tree;
    const same = (what: string, found: number, recorded: number) => {
      if (found !== recorded) throw new LmdbFault(root, `the tree below has ${found} ${what}, not ${recorded}`);
    };
    same('entries', walk.entries, tree.entries);
    same('branch pages', walk.branchPages, tree.branchPages);
    same('leaf pages', walk.leafPages, tree.leafPages);
    same('overflow pages', this.#overflowPages, tree.overflowPages);
  }

  #descend(id: number, levels: number, walk: Walk): void {
    const isLeaf = levels <= 1;
    const page = this.#page(id, isLeaf ? pageFlag.leaf : pageFlag.branch);
    const nodes = nodesOf(page, id, isLeaf);
    if (isLeaf) walk.leafPages++;
    else walk.branchPages++;
    // A damaged tree could otherwise lead in circles.
    if (walk.leafPages + walk.branchPages > this.meta.lastPage) throw new LmdbFault(id, 'is part of a loop');
    for (const [i, node] of nodes.entries()) {
      if (!isLeaf) {
        // The first key of a branch is not used.
        if (i > 0) rise(walk, node.key, id);
        this.#descend(node.number, levels - 1, walk);
        continue;
      }
      rise(walk, node.key, id, i === 0);
      walk.entries++;
      walk.visit(node, page, id);
    }
  }

  #value({ flags, number, valueAt }: Node, page: Bytes, id: number): Bytes {
    if (flags === 0) return page.slice(valueAt, valueAt + number);
    if (flags !== nodeFlag.overflow) throw new LmdbFault(id, `an entry of unknown kind ${flags}`);
    const view = new DataView(page.buffer, page.byteOffset, page.length);
    const first = Number(view.getBigUint64(valueAt, true));
    const { pageBytes, lastPage } = this.meta;
    const pages = Math.ceil((pageHeaderBytes + number) / pageBytes);
    if (first + pages - 1 > lastPage) throw new LmdbFault(id, `a value on the missing page ${first}`);
    const head = this.#page(first, pageFlag.overflow);
    const found = new DataView(head.buffer, head.byteOffset, pageHeaderBytes).getUint32(20, true);
    // A value that is written twice in a transaction keeps its pages, even if it has become shorter.
    if (found < pages || first + found - 1 > lastPage) throw new LmdbFault(first, `spans ${found} pages, not ${pages}`);
    const start = first * pageBytes + pageHeaderBytes;
    if (start + number > this.#source.sizeBytes)
      throw new LmdbFault(first, 'its value ends beyond the end of the file');
    this.#overflowPages += found;
    for (let page = first; page < first + found; page++) this.#used.add(page);
    return this.#source.read(start, number).slice();
  }

  /** Returns a copy, because the walk returns to it. */
  #page(id: number, kind: number): Bytes {
    const { pageBytes, lastPage, txid } = this.meta;
    if (id < 2 || id > lastPage) throw new LmdbFault(id, `does not exist: the last page is ${lastPage}`);
    if ((id + 1) * pageBytes > this.#source.sizeBytes) throw new LmdbFault(id, 'is beyond the end of the file');
    const page = this.#source.read(id * pageBytes, pageBytes).slice();
    const view = new DataView(page.buffer, page.byteOffset, pageHeaderBytes);
    if (view.getBigUint64(0, true) !== BigInt(id))
      throw new LmdbFault(id, `says that it is page ${view.getBigUint64(0, true)}`);
    const flags = view.getUint16(18, true);
    if (flags !== kind) throw new LmdbFault(id, `is of kind ${flags}, not ${kind}`);
    if (view.getBigUint64(8, true) > txid) throw new LmdbFault(id, 'is newer than the file');
    this.#used.add(id);
    return page;
  }
}

function nodesOf(page: Bytes, id: number, isLeaf: boolean): Node[] {
  const view = new DataView(page.buffer, page.byteOffset, page.length);
  const lower = view.getUint16(20, true);
  const upper = view.getUint16(22, true);
  if (lower % 2 !== 0 || lower > upper || pageHeaderBytes + upper > page.length) {
    throw new LmdbFault(id, 'its free space has no valid bounds');
  }
  if (lower === 0) throw new LmdbFault(id, 'is empty');
  const nodes: Node[] = [];
  for (let at = 0; at < lower; at += 2) {
    const start = pageHeaderBytes + view.getUint16(pageHeaderBytes + at, true);
    if (start < pageHeaderBytes + upper || start + nodeHeaderBytes > page.length)
      throw new LmdbFault(id, 'an entry outside of it');
    const low = view.getUint16(start, true) + view.getUint16(start + 2, true) * 0x1_0000;
    const flags = view.getUint16(start + 4, true);
    const valueAt = start + nodeHeaderBytes + view.getUint16(start + 6, true);
    const inPage = !isLeaf ? 0 : (flags & nodeFlag.overflow) !== 0 ? 8 : low;
    if (valueAt + inPage > page.length) throw new LmdbFault(id, 'an entry that does not fit');
    // In a branch, the flags are the high bits of the child's id.
    const number = isLeaf ? low : low + flags * 0x1_0000_0000;
    nodes.push({ key: page.subarray(start + nodeHeaderBytes, valueAt), flags, number, valueAt });
  }
  return nodes;
}

/** The first key of a leaf may equal the one that its parent has for it. */
function rise(walk: Walk, key: Bytes, id: number, mayEqual = false): void {
  if (walk.last === undefined) return;
  const order = compareBytes(walk.last, key);
  if (order > 0 || (order === 0 && !mayEqual)) throw new LmdbFault(id, 'its keys do not rise');
  walk.last = key;
}

/** Returns the meta page from which LMDB would continue. */
function currentMeta(source: DatabaseSource, boot: bigint): Meta {
  const whole = pageHeaderBytes + metaBytes;
  if (source.sizeBytes < whole) throw new LmdbFault(0, 'is cut off');
  const metaAt = (offset: number) => readMeta(source.read(offset + pageHeaderBytes, metaBytes));
  const fault = metaFault(source.read(0, whole), 0);
  if (fault !== undefined) throw new LmdbFault(0, fault);
  const first = metaAt(0);
  const { pageBytes } = first;
  if (pageBytes < 512 || pageBytes > 65536 || source.sizeBytes < 2 * pageBytes)
    throw new LmdbFault(0, `has pages of ${pageBytes} bytes`);
  const secondFault = metaFault(source.read(pageBytes, whole), 1);
  if (secondFault !== undefined) throw new LmdbFault(1, secondFault);
  const second = metaAt(pageBytes);
  for (const [id, { txid, pageBytes: found }] of [first, second].entries()) {
    if (txid !== 0n && txid % 2n !== BigInt(id)) throw new LmdbFault(id, `belongs to transaction ${txid}`);
    if (found !== pageBytes) throw new LmdbFault(id, `has pages of ${found} bytes`);
  }
  // What the last transaction but the synced ones wrote may be lost with the system. They have a copy of their own.
  const synced = metaAt(pageBytes / 2);
  if (synced.txid > first.txid && synced.txid > second.txid)
    throw new LmdbFault(0, `says that the unknown transaction ${synced.txid} was synced`);
  // LMDB may take the kind and the size of the file from any of them, whichever is current.
  for (const meta of synced.txid === 0n ? [first, second] : [first, second, synced]) {
    if ((meta.free.flags & ~lateSyncFlag) !== fileFlags || meta.main.flags !== 0)
      throw new LmdbFault(0, 'has unknown flags');
    if (meta.pageBytes !== pageBytes || meta.lastPage > source.sizeBytes / pageBytes + unwrittenPagesMax)
      throw new LmdbFault(0, `describes a file of ${meta.lastPage} pages of ${meta.pageBytes} bytes`);
  }
  return pick(pick(first, second, boot), synced, boot);
}

function pick(one: Meta, other: Meta, boot: bigint): Meta {
  if (other.txid === 0n) return one;
  const [older, newest] = one.txid >= other.txid ? [other, one] : [one, other];
  return (newest.boot !== 0n && newest.boot === boot) || !newest.isSyncedLate ? newest : older;
}
