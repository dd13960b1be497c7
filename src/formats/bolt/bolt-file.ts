/**
 * Reads a bbolt file: its newest valid meta page, its buckets, and their entries in key order.
 *
 * Nothing in the file is trusted. Each field is checked against its page and each page against the file. Keys must
 * increase within a page and across pages, and stay below the next key of the parent branch. This rules out loops and
 * pages that are used twice, so every walk ends. A violation is thrown as a `BoltError` that names the page.
 */
import { type Bytes, compareBytes, noBytes } from '../../base/bytes.js';
import type { DatabaseSource } from '../database-source.js';
import { BoltPage } from './bolt-page.js';
import { BoltError, bucketFlag, bucketHeaderBytes, type Meta, pageHeaderBytes, readMeta } from './format.js';

const metaPages = 2;
const pageBytesMin = 1024;
const pageBytesMax = 64 * 1024;
/** Even a tree of 2^63 pages with two children per branch is not deeper than this. */
const depthMax = 64;
/** A sanity limit on a page with its overflow. To reach it, two values would have to exceed the message size limit. */
const nodeBytesMax = 1 << 30;

export class BoltFile {
  readonly meta: Meta;
  readonly #source: DatabaseSource;

  constructor(source: DatabaseSource) {
    this.#source = source;
    this.meta = newestMeta(source);
    const { highWater, pageBytes, root } = this.meta;
    if (highWater * pageBytes > source.sizeBytes) {
      throw new BoltError(undefined, `the file ends at ${source.sizeBytes} of ${highWater * pageBytes} bytes`);
    }
    if (root < metaPages || root >= highWater) throw new BoltError(undefined, `no page ${root} for the root`);
  }

  /** The database size as bbolt reports it: up to the high-water mark, even if the file is longer. */
  get sizeBytes(): number {
    return this.meta.highWater * this.meta.pageBytes;
  }

  /** Iterates over all buckets by name. */
  buckets(): BoltCursor {
    return new BoltCursor(this, this.meta.root, undefined);
  }

  /** Iterates over the entries of a top-level bucket. Undefined if there is no bucket with this name. */
  bucket(name: Bytes): BoltCursor | undefined {
    const cursor = this.buckets();
    while (cursor.next()) {
      const order = compareBytes(cursor.key(), name);
      if (order === 0) return cursor.isBucket ? cursor.open() : undefined;
      if (order > 0) return undefined;
    }
    return undefined;
  }

  /** Opens a page with its overflow. The bytes are valid until the next page is read. */
  readPage(id: number, into: BoltPage): void {
    const { highWater, pageBytes } = this.meta;
    if (id < metaPages || id >= highWater) throw new BoltError(id, `out of bounds: ${highWater}`);
    const offset = id * pageBytes;
    const first = this.#source.read(offset, pageBytes);
    const view = new DataView(first.buffer, first.byteOffset, pageHeaderBytes);
    if (view.getUint32(0, true) + view.getUint32(4, true) * 0x1_0000_0000 !== id) {
      throw new BoltError(id, `says that it is page ${view.getBigUint64(0, true)}`);
    }
    const overflow = view.getUint32(12, true);
    const length = (1 + overflow) * pageBytes;
    if (id + overflow >= highWater || length > nodeBytesMax) throw new BoltError(id, `overflows by ${overflow} pages`);
    into.open(overflow === 0 ? first : this.#source.read(offset, length), 0, length, id);
  }
}

export type BoltEntry = { readonly key: Bytes; readonly value: Bytes };

/** A branch page on the path to the current leaf. */
interface PathElement {
  readonly page: BoltPage;
  at: number;
  /** Keys below this branch must be less than this one. Undefined at the right edge of the tree. */
  readonly bound: Bytes | undefined;
}

/** Iterates over the entries of one tree in key order. */
export class BoltCursor {
  readonly #file: BoltFile;
  readonly #root: number;
  readonly #path: PathElement[] = [];
  readonly #leaf = new BoltPage();
  #leafBound: Bytes | undefined;
  #leafCopy: Bytes | undefined;
  #at = -1;
  #opened = false;
  #ended = false;
  /** The previous key. Only its first `#lastKeyBytes` bytes are valid. */
  #lastKey: Bytes = new Uint8Array(64);
  #lastKeyBytes = 0;

  /** `inline` is the only page of a bucket that is stored inside its parent's page. */
  constructor(file: BoltFile, root: number, inline: { readonly bytes: Bytes; readonly page: number } | undefined) {
    this.#file = file;
    this.#root = root;
    if (inline === undefined) return;
    this.#opened = true;
    this.#leaf.open(inline.bytes, 0, inline.bytes.length, inline.page);
    if (!this.#leaf.isLeaf) throw new BoltError(inline.page, 'an inline bucket that is no leaf');
  }

  /** Advances to the next entry. Returns false if there is none. Views of the previous entry become invalid. */
  next(): boolean {
    if (this.#ended) return false;
    if (this.#opened) this.#at++;
    else this.#descend(this.#root, noBytes, undefined);
    this.#opened = true;
    if (this.#at >= this.#leaf.count && !this.#nextLeaf()) {
      this.#ended = true;
      return false;
    }
    this.#leaf.selectElement(this.#at);
    this.#checkOrder();
    return true;
  }

  /** Returns a copy of the last entry whose key is less than `bound`. Call it instead of `next`, on a new cursor. */
  lastBefore(bound: Bytes): BoltEntry | undefined {
    if (!this.#opened) this.#file.readPage(this.#root, this.#leaf);
    const page = this.#leaf;
    for (let depth = 0; depth < depthMax; depth++) {
      let at = page.count - 1;
      for (; at >= 0; at--) {
        page.selectElement(at);
        if (compareBytes(this.key(), bound) < 0) break;
      }
      // bbolt and our writer give each branch element the first key of its child.
      if (at < 0) return undefined;
      if (page.isLeaf) return { key: this.key().slice(), value: this.value().slice() };
      this.#file.readPage(page.child, page);
    }
    throw new BoltError(page.id, 'deeper than any tree');
  }

  get isBucket(): boolean {
    return (this.#leaf.flags & bucketFlag) !== 0;
  }

  /** The current leaf, for allocation-free access: the key is `bytes[keyStart, keyEnd)`, and the value follows. */
  get page(): BoltPage {
    return this.#leaf;
  }

  key(): Bytes {
    const { bytes, keyStart, keyEnd } = this.#leaf;
    return bytes.subarray(keyStart, keyEnd);
  }

  value(): Bytes {
    const { bytes, keyEnd, valueEnd } = this.#leaf;
    return bytes.subarray(keyEnd, valueEnd);
  }

  /** Iterates over the entries of the current bucket. This cursor is not affected and continues after the bucket. */
  open(): BoltCursor {
    this.#copyLeaf();
    const value = this.value();
    const { id } = this.#leaf;
    if (!this.isBucket || value.length < bucketHeaderBytes) throw new BoltError(id, 'a bucket without its header');
    const view = new DataView(value.buffer, value.byteOffset, bucketHeaderBytes);
    const root = view.getUint32(0, true) + view.getUint32(4, true) * 0x1_0000_0000;
    if (root !== 0) return new BoltCursor(this.#file, root, undefined);
    return new BoltCursor(this.#file, 0, { bytes: value.slice(bucketHeaderBytes), page: id });
  }

  /** Copies the current leaf, because its bytes are valid only until another page is read. */
  #copyLeaf(): void {
    const { bytes, id } = this.#leaf;
    if (bytes === this.#leafCopy) return;
    this.#leafCopy = bytes.slice();
    this.#leaf.open(this.#leafCopy, 0, this.#leafCopy.length, id);
    this.#leaf.selectElement(this.#at);
  }

  #nextLeaf(): boolean {
    for (let step = this.#path.at(-1); step !== undefined; step = this.#path.at(-1)) {
      step.at++;
      if (step.at < step.page.count) {
        this.#descendFrom(step);
        return true;
      }
      this.#path.pop();
    }
    return false;
  }

  #descendFrom(step: PathElement): void {
    const { page, at } = step;
    let bound = step.bound;
    if (at + 1 < page.count) {
      page.selectElement(at + 1);
      bound = page.bytes.subarray(page.keyStart, page.keyEnd);
    }
    page.selectElement(at);
    const first = page.bytes.subarray(page.keyStart, page.keyEnd);
    if (bound !== undefined && compareBytes(first, bound) >= 0) throw new BoltError(page.id, 'its keys do not rise');
    this.#descend(page.child, first, bound);
  }

  /** Descends to the leftmost leaf below `id`. Its keys must be in [first, bound). */
  #descend(id: number, first: Bytes, bound: Bytes | undefined): void {
    if (this.#path.length >= depthMax) throw new BoltError(id, 'deeper than any tree');
    this.#file.readPage(id, this.#leaf);
    this.#at = 0;
    const page = this.#leaf;
    if (page.isLeaf) {
      if (page.count === 0 && this.#path.length > 0) throw new BoltError(id, 'a leaf without elements');
      this.#leafBound = bound;
      if (page.count > 0) this.#checkFirst(page, first);
      return;
    }
    const branch = new BoltPage();
    const bytes = page.bytes.slice();
    branch.open(bytes, 0, bytes.length, id);
    this.#checkFirst(branch, first);
    const step = { page: branch, at: 0, bound };
    this.#path.push(step);
    this.#descendFrom(step);
  }

  /** A branch's key may be lower than the first key of its child, but never higher. */
  #checkFirst(page: BoltPage, lowerBound: Bytes): void {
    page.selectElement(0);
    if (compareBytes(page.bytes.subarray(page.keyStart, page.keyEnd), lowerBound) < 0) {
      throw new BoltError(page.id, 'its first key is below the one its parent has for it');
    }
  }

  #checkOrder(): void {
    const { bytes, keyStart, keyEnd, id } = this.#leaf;
    const length = keyEnd - keyStart;
    const last = this.#lastKey;
    const shared = Math.min(length, this.#lastKeyBytes);
    let i = 0;
    while (i < shared && bytes[keyStart + i] === last[i]) i++;
    const isAscending =
      i < shared ? (bytes[keyStart + i] as number) > (last[i] as number) : length > this.#lastKeyBytes;
    if (!isAscending) throw new BoltError(id, 'its keys do not rise');
    if (
      this.#at === this.#leaf.count - 1 &&
      this.#leafBound !== undefined &&
      compareBytes(this.key(), this.#leafBound) >= 0
    ) {
      throw new BoltError(id, 'its last key is not below the next of its parent');
    }
    if (length > last.length) this.#lastKey = new Uint8Array(2 * length);
    const lastKey = this.#lastKey;
    for (let at = length > last.length ? 0 : i; at < length; at++) lastKey[at] = bytes[keyStart + at] as number;
    this.#lastKeyBytes = length;
  }
}

/**
 * Returns the valid meta page with the higher transaction id. If the first is damaged, the second is searched for at
 * every possible page size.
 */
function newestMeta(source: DatabaseSource): Meta {
  const found: Meta[] = [];
  const errors: string[] = [];
  const tryMetaAt = (offset: number): Meta | undefined => {
    if (offset + pageBytesMin > source.sizeBytes) return undefined;
    const meta = readMeta(source.read(offset, pageBytesMin), pageHeaderBytes);
    if (typeof meta === 'string') errors.push(meta);
    else if (isPageSize(meta.pageBytes)) found.push(meta);
    return typeof meta === 'string' ? undefined : meta;
  };
  const first = tryMetaAt(0);
  if (first !== undefined) tryMetaAt(first.pageBytes);
  else for (let bytes = pageBytesMin; bytes <= pageBytesMax && found.length === 0; bytes *= 2) tryMetaAt(bytes);
  const newest = found.sort((a, b) => (a.txid > b.txid ? -1 : 1))[0];
  if (newest !== undefined) return newest;
  rejectGzip(source);
  throw new BoltError(undefined, errors.find((error) => error !== 'invalid database') ?? 'invalid database');
}

function isPageSize(bytes: number): boolean {
  return bytes >= pageBytesMin && bytes <= pageBytesMax && (bytes & (bytes - 1)) === 0;
}

/** Throws a clear error if the file is gzipped, as large snapshots in a continuous backup are. */
export function rejectGzip(source: DatabaseSource): void {
  if (source.sizeBytes >= 3 && source.read(0, 3).join() === '31,139,8')
    throw new BoltError(undefined, 'the file is compressed: run gunzip on it first');
}
