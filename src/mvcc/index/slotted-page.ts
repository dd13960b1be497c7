/**
 * A view of one page of the tree, which is a sorted list of entries. The page is either a leaf or an inner page.
 *
 *     | header 16 | slots, ascending -> |    free    | <- entries | prefix |
 *     header   count 2, prefix length 2, lowest entry 2, garbage bytes 2, next leaf 4, kind 4
 *     slot     first 22 bits of the suffix, then the entry's position in words, 10 bits
 *     entry    fields 12 (leaf) or 8 (inner), shape 2, suffix, padding to 4, tails
 *     shape    suffix length 10 bits, then one bit for each of the 4 possible tails
 *
 * All keys of a page begin with the page's prefix, and so does any key that may be added to it, because the prefix is
 * common to the two separators that bound the page. An entry stores only the rest of the key, the suffix. The 22 bits
 * in the slot decide nearly every comparison without reading the entry. A key that is too long for a page has a `long`
 * tail in place of a suffix.
 *
 * Entry 0 of an inner page stands for all keys below entry 1. It has no key and is never compared with one.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { KeyBuffer } from './key-buffer.js';
import type { LongKeys } from './long-keys.js';
import { type Chunk, noPage, type PagePool, pageBytes } from './pages.js';

export const leafKind = 1;
export const innerKind = 2;
export type PageKind = typeof leafKind | typeof innerKind;

const headerBytes = 16;
export const pageCapacity = pageBytes - headerBytes;
/** The longest key that is stored inline. Four entries must fit into a page, or it could not be split. */
export const inlineKeyBytesMax = 960;
/** Slightly shorter than any long key, so that a long key always has 22 bits after the prefix. */
const prefixBytesMax = 956;

/** Tails of an entry, in the order in which they are stored. Entries of inner pages can have only `long`. */
export const longTail = 1; // First page of the long key 4, its length 4.
export const generationTail = 2; // Creation revision and version 12, newest older revision 4.
export const leaseTail = 4; // Lease 8.
export const subTail = 8; // Sub revision 4.
export const tailsOf = (shape: number) => shape >>> 10;
export const tailBytes = Uint8Array.from({ length: 16 }, (_, tails) => {
  const long = tails & longTail ? 8 : 0;
  const generation = tails & generationTail ? 16 : 0;
  const lease = tails & leaseTail ? 8 : 0;
  return long + generation + lease + (tails & subTail ? 4 : 0);
});
const suffixMask = 1023;
/** Everything in a page begins at a multiple of 4. */
export const paddedBytes = (length: number) => (length + 3) & ~3;

/** Set in a leaf entry's second word when the key's newest revision is a tombstone. */
export const deadBit = 0x8000_0000;

const headOf = (bytes: Bytes, from: number, end: number): number => {
  const first = from < end ? (bytes[from] as number) << 14 : 0;
  const second = from + 1 < end ? (bytes[from + 1] as number) << 6 : 0;
  return first | second | (from + 2 < end ? (bytes[from + 2] as number) >>> 2 : 0);
};

export class SlottedPage {
  page = noPage;
  chunk: Chunk;
  /** Start of the page in the chunk, in bytes. */
  base = 0;
  /** Offset of the shape within an entry. */
  shapeAt = 12;
  /** True when the last `search` found exactly the key. */
  found = false;
  readonly #pool: PagePool;
  readonly #longKeys: LongKeys;

  constructor(pool: PagePool, longKeys: LongKeys) {
    this.#pool = pool;
    this.#longKeys = longKeys;
    this.chunk = pool.chunkOf(noPage);
  }

  open(page: number): void {
    this.page = page;
    this.chunk = this.#pool.chunkOf(page);
    this.base = this.#pool.baseOf(page);
    this.shapeAt = this.chunk.words[(this.base >>> 2) + 3] === leafKind ? 12 : 8;
  }

  /** Turns `page` into an empty page whose keys begin with the first `prefixLength` bytes of `prefix`. */
  create(page: number, kind: PageKind, prefix: Bytes, prefixLength: number, next: number): void {
    this.page = page;
    this.chunk = this.#pool.chunkOf(page);
    this.base = this.#pool.baseOf(page);
    this.shapeAt = kind === leafKind ? 12 : 8;
    const half = this.base >>> 1;
    const { bytes, halves, words } = this.chunk;
    halves[half] = 0;
    halves[half + 1] = prefixLength;
    halves[half + 2] = (pageBytes - prefixLength) & ~3;
    halves[half + 3] = 0;
    words[(this.base >>> 2) + 2] = next;
    words[(this.base >>> 2) + 3] = kind;
    const prefixAt = this.base + pageBytes - prefixLength;
    for (let i = 0; i < prefixLength; i++) bytes[prefixAt + i] = prefix[i] as number;
  }

  get kind(): PageKind {
    return this.shapeAt === 12 ? leafKind : innerKind;
  }

  get count(): number {
    return this.chunk.halves[this.base >>> 1] as number;
  }

  get prefixLength(): number {
    return this.chunk.halves[(this.base >>> 1) + 1] as number;
  }

  get next(): number {
    return this.chunk.words[(this.base >>> 2) + 2] as number;
  }

  /** Bytes used by slots, live entries and the prefix. */
  get usedBytes(): number {
    const half = this.base >>> 1;
    const { halves } = this.chunk;
    const entries = pageBytes - (halves[half + 2] as number) - (halves[half + 3] as number);
    return entries + 4 * (halves[half] as number);
  }

  /** Bytes between the slots and the entries. */
  get #gapBytes(): number {
    const half = this.base >>> 1;
    const { halves } = this.chunk;
    return (halves[half + 2] as number) - headerBytes - 4 * (halves[half] as number);
  }

  /** Start of the entry at `position`, as a byte offset in the chunk. */
  entryAt(position: number): number {
    const slot = this.chunk.words[((this.base + headerBytes) >>> 2) + position] as number;
    return this.base + ((slot & suffixMask) << 2);
  }

  shapeOf(entry: number): number {
    return this.chunk.halves[(entry + this.shapeAt) >>> 1] as number;
  }

  /** Start of the entry's tails, as a word offset in the chunk. */
  tailsAt(entry: number, shape: number): number {
    return (entry + this.shapeAt + 2 + (shape & suffixMask) + 3) >>> 2;
  }

  #sizeOf(shape: number): number {
    return ((this.shapeAt + 2 + (shape & suffixMask) + 3) & ~3) + (tailBytes[tailsOf(shape)] as number);
  }

  /** The first position, starting at `first`, whose key is not below `key`. `found` tells whether it is that key. */
  search(key: Bytes, first: number): number {
    const { words } = this.chunk;
    const prefixLength = this.prefixLength;
    const head = headOf(key, prefixLength, key.length);
    const slots = (this.base + headerBytes) >>> 2;
    let low = first;
    let high = this.count;
    // Common prefix lengths of the key with the two bounds. All entries in between share at least the minimum.
    let lowShared = 0;
    let highShared = 0;
    this.found = false;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const slot = words[slots + middle] as number;
      const slotHead = slot >>> 10;
      if (slotHead < head) low = middle + 1;
      else if (slotHead > head) high = middle;
      else {
        const order = this.#compare(key, this.base + ((slot & suffixMask) << 2), Math.min(lowShared, highShared));
        if (order > 0) {
          low = middle + 1;
          lowShared = order - 1;
        } else if (order < 0) {
          high = middle;
          highShared = -order - 1;
        } else {
          this.found = true;
          return middle;
        }
      }
    }
    return low;
  }

  /**
   * Compares `key` with an entry whose suffix has the same first 22 bits, and the same first `same` bytes. If they
   * differ, the result's magnitude is one more than the number of bytes that are now known to be the same.
   */
  #compare(key: Bytes, entry: number, same: number): number {
    const { bytes } = this.chunk;
    const { prefixLength } = this;
    const shape = this.shapeOf(entry);
    if (tailsOf(shape) & longTail) return Math.sign(this.#compareLong(key, entry, shape));
    const suffixLength = shape & suffixMask;
    const keyLength = key.length - prefixLength;
    const shared = Math.min(keyLength, suffixLength);
    const suffix = entry + this.shapeAt + 2;
    // The first two bytes are covered by those 22 bits, so they are equal.
    for (let i = Math.max(2, same); i < shared; i++) {
      const difference = (key[prefixLength + i] as number) - (bytes[suffix + i] as number);
      if (difference !== 0) return Math.sign(difference) * (i + 1);
    }
    return Math.sign(keyLength - suffixLength) * (shared + 1);
  }

  #compareLong(key: Bytes, entry: number, shape: number): number {
    const tail = this.tailsAt(entry, shape);
    return this.#longKeys.compare(key, this.chunk.words[tail] as number, this.chunk.words[tail + 1] as number);
  }

  prefixInto(into: KeyBuffer): void {
    const prefixLength = this.prefixLength;
    into.reserve(prefixLength);
    const from = this.base + pageBytes - prefixLength;
    for (let i = 0; i < prefixLength; i++) into.bytes[i] = this.chunk.bytes[from + i] as number;
    into.length = prefixLength;
  }

  keyInto(position: number, into: KeyBuffer): void {
    this.prefixInto(into);
    this.suffixInto(this.entryAt(position), into.length, into);
  }

  /**
   * Completes a key in `into`, which already holds the page's prefix of `prefixLength` bytes. A long key is copied in
   * full; it begins with the same prefix.
   */
  suffixInto(entry: number, prefixLength: number, into: KeyBuffer): void {
    const { bytes, words } = this.chunk;
    const shape = this.shapeOf(entry);
    if (tailsOf(shape) & longTail) {
      const tail = this.tailsAt(entry, shape);
      this.#longKeys.read(words[tail] as number, words[tail + 1] as number, into);
      return;
    }
    const suffixLength = shape & suffixMask;
    into.reserve(prefixLength + suffixLength);
    const suffix = entry + this.shapeAt + 2;
    const to = into.bytes;
    for (let i = 0; i < suffixLength; i++) to[prefixLength + i] = bytes[suffix + i] as number;
    into.length = prefixLength + suffixLength;
  }

  /** Size of the entry and slot for a key of `keyLength` bytes, in a page of this kind with the given prefix. */
  entryBytesFor(keyLength: number, tails: number, prefixLength = this.prefixLength): number {
    const long = keyLength > inlineKeyBytesMax;
    const suffixLength = long ? 0 : Math.max(0, keyLength - prefixLength);
    return this.#sizeOf(suffixLength | ((long ? tails | longTail : tails) << 10)) + 4;
  }

  /** True when `bytes` more would fit after defragmenting. */
  hasSpace(bytes: number): boolean {
    return this.usedBytes + bytes <= pageCapacity;
  }

  /**
   * Inserts an entry for `key` at `position` and returns its start. Its fields and tails are uninitialized. The caller
   * has checked that it fits. If the page must be defragmented first, `scratch` is overwritten.
   */
  insert(position: number, key: Bytes, keyLength: number, tails: number, scratch: SlottedPage): number {
    const long = keyLength > inlineKeyBytesMax;
    const prefixLength = this.prefixLength;
    const suffixLength = long ? 0 : Math.max(0, keyLength - prefixLength);
    const shape = suffixLength | ((long ? tails | longTail : tails) << 10);
    const size = this.#sizeOf(shape);
    if (this.#gapBytes < size + 4) this.defragment(scratch);
    const entry = this.#place(position, headOf(key, prefixLength, keyLength), shape, size);
    const { bytes, words } = this.chunk;
    const suffix = entry + this.shapeAt + 2;
    for (let i = 0; i < suffixLength; i++) bytes[suffix + i] = key[prefixLength + i] as number;
    if (long) {
      const tail = this.tailsAt(entry, shape);
      words[tail] = this.#longKeys.add(key, keyLength);
      words[tail + 1] = keyLength;
    }
    return entry;
  }

  /** Allocates the slot and the bytes of a new entry. */
  #place(position: number, head: number, shape: number, size: number): number {
    const { halves, words } = this.chunk;
    const half = this.base >>> 1;
    const count = halves[half] as number;
    const top = (halves[half + 2] as number) - size;
    check(top >= headerBytes + 4 * (count + 1), 'an entry is placed only where it fits');
    const slots = (this.base + headerBytes) >>> 2;
    for (let i = slots + count; i > slots + position; i--) words[i] = words[i - 1] as number;
    words[slots + position] = (head << 10) | (top >>> 2);
    halves[half] = count + 1;
    halves[half + 2] = top;
    halves[(this.base + top + this.shapeAt) >>> 1] = shape;
    return this.base + top;
  }

  /** Adds zeroed tails to the entry at `position` and returns its new start. They must fit in the page. */
  widen(position: number, moreTails: number, scratch: SlottedPage): number {
    const tailsBefore = tailsOf(this.shapeOf(this.entryAt(position)));
    const grown = (tailBytes[tailsBefore | moreTails] as number) - (tailBytes[tailsBefore] as number);
    const sizeBefore = this.#sizeOf(this.shapeOf(this.entryAt(position)));
    // The entry moves, and its old bytes are only freed by defragmenting, so the gap must hold all of it.
    if (this.#gapBytes < sizeBefore + grown) return this.#widenAndDefragment(position, moreTails, scratch);
    const before = this.entryAt(position);
    const half = this.base >>> 1;
    const { halves, words } = this.chunk;
    const top = (halves[half + 2] as number) - sizeBefore - grown;
    const entry = this.base + top;
    this.#copyWidened(words, before, entry, moreTails);
    halves[half + 2] = top;
    halves[half + 3] = (halves[half + 3] as number) + sizeBefore;
    const slot = ((this.base + headerBytes) >>> 2) + position;
    words[slot] = ((words[slot] as number) & ~suffixMask) | (top >>> 2);
    return entry;
  }

  /** Like `widen`, but defragments the page and drops the old entry in the same pass. */
  #widenAndDefragment(position: number, moreTails: number, scratch: SlottedPage): number {
    scratch.copyFrom(this);
    this.create(this.page, this.kind, scratch.#prefix(), scratch.prefixLength, scratch.next);
    this.append(scratch, 0, position);
    const before = scratch.entryAt(position);
    const shape = scratch.shapeOf(before);
    const slot = scratch.chunk.words[((scratch.base + headerBytes) >>> 2) + position] as number;
    const wide = shape | (moreTails << 10);
    const entry = this.#place(position, slot >>> 10, wide, this.#sizeOf(wide));
    this.#copyWidened(scratch.chunk.words, before, entry, moreTails);
    this.append(scratch, position + 1, scratch.count);
    return entry;
  }

  /** Copies an entry of `from` to `entry` in this page and adds the tails `moreTails`, filled with zeros. */
  #copyWidened(from: Uint32Array, before: number, entry: number, moreTails: number): void {
    const { halves, words } = this.chunk;
    let to = entry >>> 2;
    let read = before >>> 2;
    const bodyEnd = (this.shapeAt + 4) >>> 2; // Up to and including the word that holds the shape.
    for (let i = 0; i < bodyEnd; i++) words[to++] = from[read++] as number;
    const shapeAt = (entry + this.shapeAt) >>> 1;
    const shape = halves[shapeAt] as number;
    halves[shapeAt] = shape | (moreTails << 10);
    for (const tailsEnd = this.tailsAt(entry, shape); to < tailsEnd;) words[to++] = from[read++] as number;
    for (let tail = longTail; tail <= subTail; tail <<= 1) {
      const had = (tailsOf(shape) & tail) !== 0;
      if (!had && !(moreTails & tail)) continue;
      for (let left = tailBytes[tail] as number; left > 0; left -= 4) words[to++] = had ? (from[read++] as number) : 0;
    }
  }

  /** Removes the entry at `position` and its long key, if it has one. */
  remove(position: number): void {
    const { halves, words } = this.chunk;
    const half = this.base >>> 1;
    const entry = this.entryAt(position);
    const shape = this.shapeOf(entry);
    if (tailsOf(shape) & longTail) this.#longKeys.remove(words[this.tailsAt(entry, shape)] as number);
    const count = (halves[half] as number) - 1;
    const slots = (this.base + headerBytes) >>> 2;
    for (let i = slots + position; i < slots + count; i++) words[i] = words[i + 1] as number;
    halves[half] = count;
    halves[half + 3] = (halves[half + 3] as number) + this.#sizeOf(shape);
  }

  /** Moves all entries together, so that all free bytes form one gap. */
  defragment(scratch: SlottedPage): void {
    scratch.copyFrom(this);
    this.create(this.page, this.kind, scratch.#prefix(), scratch.prefixLength, scratch.next);
    this.append(scratch, 0, scratch.count);
  }

  /** Copies `source` into this page. Both then share the same long keys, so one of them must be rewritten. */
  copyFrom(source: SlottedPage): void {
    this.chunk.bytes.set(source.chunk.bytes.subarray(source.base, source.base + pageBytes), this.base);
    this.shapeAt = source.shapeAt;
  }

  /** Size of entries [from, to), including slots, in a page with a prefix of `prefixLength` bytes. */
  sizeWithPrefix(prefixLength: number, from: number, to: number): number {
    const delta = this.prefixLength - prefixLength;
    let total = 0;
    for (let position = from; position < to; position++) {
      const shape = this.shapeOf(this.entryAt(position));
      const keyless = tailsOf(shape) & longTail || (position === 0 && this.shapeAt === 8);
      total += 4 + this.#sizeOf(keyless ? shape : shape + delta);
    }
    return total;
  }

  /**
   * Returns the prefix length for a new page with entries [from, to): `shared` if they fit with it, otherwise this
   * page's prefix length. A longer prefix can cost more bytes than it saves, because entries are padded and long keys
   * do not shrink.
   */
  prefixLengthFor(shared: number, from: number, to: number): number {
    const fits = this.sizeWithPrefix(shared, from, to) + paddedBytes(shared) <= pageCapacity;
    return fits ? shared : this.prefixLength;
  }

  /** Appends entries [from, to) of `source`, a page of the same kind. */
  append(source: SlottedPage, from: number, to: number): void {
    for (let position = from; position < to; position++) this.#appendOne(source, position);
  }

  #appendOne(source: SlottedPage, position: number): void {
    const read = source.entryAt(position);
    const sourceShape = source.shapeOf(read);
    const delta = source.prefixLength - this.prefixLength;
    const keyless = tailsOf(sourceShape) & longTail || (position === 0 && this.shapeAt === 8);
    const shape = keyless ? sourceShape : sourceShape + delta;
    const entry = this.#place(this.count, 0, shape, this.#sizeOf(shape));
    const { bytes, words } = this.chunk;
    const fieldWords = this.shapeAt >>> 2;
    for (let i = 0; i < fieldWords; i++) words[(entry >>> 2) + i] = source.chunk.words[(read >>> 2) + i] as number;
    const suffix = entry + this.shapeAt + 2;
    const end = suffix + (shape & suffixMask);
    if (!keyless) {
      // Restores bytes that were in the prefix of `source`, or leaves out bytes that are now in this page's prefix.
      const prefixEnd = source.base + pageBytes;
      let to = suffix;
      for (let i = delta; i > 0; i--) bytes[to++] = source.chunk.bytes[prefixEnd - i] as number;
      let next = read + this.shapeAt + 2 + (delta < 0 ? -delta : 0);
      while (to < end) bytes[to++] = source.chunk.bytes[next++] as number;
    }
    let tail = this.tailsAt(entry, shape);
    let sourceTail = source.tailsAt(read, sourceShape);
    for (let left = tailBytes[tailsOf(shape)] as number; left > 0; left -= 4)
      words[tail++] = source.chunk.words[sourceTail++] as number;
    const head = tailsOf(shape) & longTail ? this.#headOfLong(entry, shape) : headOf(bytes, suffix, end);
    const slot = ((this.base + headerBytes) >>> 2) + this.count - 1;
    words[slot] = (head << 10) | ((entry - this.base) >>> 2);
  }

  #headOfLong(entry: number, shape: number): number {
    const first = this.chunk.words[this.tailsAt(entry, shape)] as number;
    const at = this.prefixLength;
    const bytes = this.#longKeys;
    return (bytes.byteAt(first, at) << 14) | (bytes.byteAt(first, at + 1) << 6) | (bytes.byteAt(first, at + 2) >>> 2);
  }

  #prefix(): Bytes {
    const end = this.base + pageBytes;
    return this.chunk.bytes.subarray(end - this.prefixLength, end);
  }
}

/** Length of the prefix for a page between these two separators. A separator of length -1 stands for "no bound". */
export function sharedPrefixLength(low: KeyBuffer, high: KeyBuffer): number {
  const maxLength = Math.min(low.length, high.length, prefixBytesMax);
  let length = 0;
  while (length < maxLength && low.bytes[length] === high.bytes[length]) length++;
  return length;
}
