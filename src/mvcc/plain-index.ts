/**
 * The key index in its simplest form: a sorted list of keys, each with the list of all its revisions.
 *
 * It is the oracle that the off-heap index and the store are tested against. It is also the fallback for a member whose
 * off-heap index has a bug (`--plain-index`), so the two share no code. It takes more memory, and the garbage collector
 * has to walk every revision.
 */

import { type Bytes, compareBytes, noBytes } from '../base/bytes.js';
import { type LeaseId, noLease } from '../base/ids.js';
import type { DroppedVisitor, KeyIndex, KeyState, KeyVisitor } from './key-index.js';
import { type SizeCursor, type SizeVisitor, tombstoneBytesOf } from './key-index.js';

interface Change {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
  readonly create: number;
  readonly version: number;
  readonly lease: LeaseId;
  storedBytes: number;
}

interface Entry {
  readonly key: Bytes;
  /** In ascending order of (main, sub). */
  changes: Change[];
  /** Whether the newest change is a put. */
  isAlive: boolean;
}

/** Entries sorted by key. They are kept in blocks, so that an insertion moves only a few of them. */
class SortedEntries {
  readonly #blocks: Entry[][] = [[]];

  find(key: Bytes): Entry | undefined {
    const block = this.#blocks[this.#blockOf(key)] as Entry[];
    const entry = block[lowerBound(block, key)];
    return entry !== undefined && compareBytes(entry.key, key) === 0 ? entry : undefined;
  }

  add(entry: Entry): void {
    const at = this.#blockOf(entry.key);
    const block = this.#blocks[at] as Entry[];
    block.splice(lowerBound(block, entry.key), 0, entry);
    if (block.length === blockMax) this.#blocks.splice(at + 1, 0, block.splice(blockMax >>> 1));
  }

  remove({ key }: Entry): void {
    const at = this.#blockOf(key);
    const block = this.#blocks[at] as Entry[];
    block.splice(lowerBound(block, key), 1);
    if (block.length === 0 && this.#blocks.length > 1) this.#blocks.splice(at, 1);
  }

  *from(key: Bytes): Generator<Entry> {
    const first = this.#blockOf(key);
    for (let at = first; at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Entry[];
      for (let i = at === first ? lowerBound(block, key) : 0; i < block.length; i++) yield block[i] as Entry;
    }
  }

  /** Counts the live keys in [key, end). Every range request needs this, so it reads only `isAlive`. */
  countAlive(key: Bytes, end: Bytes | undefined): number {
    const first = this.#blockOf(key);
    const last = end === undefined ? this.#blocks.length - 1 : this.#blockOf(end);
    let count = 0;
    for (let at = first; at <= last; at++) {
      const block = this.#blocks[at] as Entry[];
      const to = at === last && end !== undefined ? lowerBound(block, end) : block.length;
      for (let i = at === first ? lowerBound(block, key) : 0; i < to; i++) if ((block[i] as Entry).isAlive) count++;
    }
    return count;
  }

  /** The last block that begins at or before `key`, or the first block if there is none. */
  #blockOf(key: Bytes): number {
    let [low, high] = [1, this.#blocks.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const [first] = this.#blocks[middle] as [Entry];
      if (compareBytes(first.key, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

const blockMax = 1000;

/** The first position in `block` whose key is not below `key`. */
function lowerBound(block: readonly Entry[], key: Bytes): number {
  let [low, high] = [0, block.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes((block[middle] as Entry).key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class PlainIndex implements KeyIndex {
  readonly #entries = new SortedEntries();
  #lastPut: Change | undefined;

  get liveKeys(): number {
    return this.count(noBytes, undefined, 0);
  }

  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const { key, changes } of this.#entries.from(noBytes)) sizeBytes += key.length + 48 * changes.length;
    return sizeBytes;
  }

  find(key: Bytes, into: KeyState): boolean {
    return this.findAt(key, 0, into);
  }

  findAt(key: Bytes, revision: number, into: KeyState): boolean {
    const entry = this.#entries.find(key);
    const change = entry && livePutAt(entry, revision);
    if (change === undefined) return false;
    fill(into, change);
    return true;
  }

  changedAt(key: Bytes, until: number): number {
    return this.#entries.find(key)?.changes.findLast(({ main }) => main <= until)?.main ?? 0;
  }

  put(key: Bytes, main: number, sub: number, lease: LeaseId, into: KeyState): LeaseId {
    const entry = this.#entries.find(key) ?? this.#insert(key);
    const before = livePutAt(entry, 0);
    const change = {
      main,
      sub,
      tombstone: false,
      create: before?.create ?? main,
      version: (before?.version ?? 0) + 1,
      lease,
      storedBytes: 0,
    };
    entry.changes.push(change);
    entry.isAlive = true;
    this.#lastPut = change;
    fill(into, change);
    return before?.lease ?? noLease;
  }

  setStoredBytes(storedBytes: number): void {
    if (this.#lastPut !== undefined) this.#lastPut.storedBytes = storedBytes;
  }

  tombstone(key: Bytes, main: number, sub: number): boolean {
    const entry = this.#entries.find(key);
    if (entry === undefined || livePutAt(entry, 0) === undefined) return false;
    entry.changes.push({ main, sub, tombstone: true, create: 0, version: 0, lease: noLease, storedBytes: 0 });
    entry.isAlive = false;
    return true;
  }

  /** Keeps a tombstone of an unknown key too, because the next compaction has to drop it from the disk. */
  restore(key: Bytes, state: KeyState, tombstone: boolean): void {
    const entry = this.#entries.find(key) ?? this.#insert(key);
    entry.changes.push({ ...state, tombstone });
    entry.isAlive = !tombstone;
  }

  scan(
    key: Bytes,
    end: Bytes | undefined,
    revision: number,
    visit: KeyVisitor,
    keysMax = Number.POSITIVE_INFINITY,
  ): Bytes | undefined {
    const state = { main: 0, sub: 0, create: 0, version: 0, lease: noLease, storedBytes: 0 };
    let left = keysMax;
    for (const entry of this.#entries.from(key)) {
      if (end !== undefined && compareBytes(entry.key, end) >= 0) return undefined;
      if (left-- <= 0) return entry.key.slice();
      const change = livePutAt(entry, revision);
      if (change === undefined) continue;
      fill(state, change);
      if (!visit(entry.key, state)) return undefined;
    }
    return undefined;
  }

  scanSizes(
    from: SizeCursor,
    end: Bytes | undefined,
    visit: SizeVisitor,
    revisionsMax: number,
  ): SizeCursor | undefined {
    let left = revisionsMax;
    for (const { key, changes, isAlive } of this.#entries.from(from.key)) {
      if (end !== undefined && compareBytes(key, end) >= 0) break;
      if (left <= 0) return { key: key.slice(), until: Infinity };
      const sizes = changes.map(({ tombstone, storedBytes }) => (tombstone ? tombstoneBytesOf(key) : storedBytes));
      const liveBytes = isAlive ? (sizes.pop() ?? 0) : 0;
      visit(
        key,
        liveBytes,
        sizes.length,
        sizes.reduce((sum, bytes) => sum + bytes, 0),
      );
      left -= changes.length;
    }
    return undefined;
  }

  count(key: Bytes, end: Bytes | undefined, revision: number): number {
    if (revision === 0) return this.#entries.countAlive(key, end);
    let count = 0;
    this.scan(key, end, revision, () => ++count > 0);
    return count;
  }

  compact(revision: number, from: Bytes | undefined, maxKeys: number, dropped: DroppedVisitor): Bytes | undefined {
    const slice: Entry[] = [];
    let next: Bytes | undefined;
    for (const entry of this.#entries.from(from ?? noBytes)) {
      next = slice.length === maxKeys ? entry.key : undefined;
      if (next !== undefined) break;
      slice.push(entry);
    }
    for (const entry of slice) {
      const keptFrom = firstKeptIndex(entry.changes, revision);
      for (const { main, sub, tombstone } of entry.changes.slice(0, keptFrom)) dropped(main, sub, tombstone);
      entry.changes = entry.changes.slice(keptFrom);
      if (entry.changes.length === 0) this.#entries.remove(entry);
    }
    return next;
  }

  #insert(key: Bytes): Entry {
    const entry = { key: key.slice(), changes: [], isAlive: false };
    this.#entries.add(entry);
    return entry;
  }
}

/** The key's newest change with main <= `revision` (0: its newest change), or undefined if that is a tombstone. */
function livePutAt(entry: Entry, revision: number): Change | undefined {
  const { changes } = entry;
  let [low, high] = [0, changes.length];
  while (low < high && revision !== 0) {
    const middle = (low + high) >>> 1;
    if ((changes[middle] as Change).main <= revision) low = middle + 1;
    else high = middle;
  }
  const change = changes[high - 1];
  return change?.tombstone ? undefined : change;
}

/**
 * Position of the first change that a compaction to `revision` keeps. The rule is written as etcd has it: take the
 * first generation whose tombstone is at `revision` or later, or else the last generation. Its newest change at or
 * before `revision` is the first to stay.
 */
function firstKeptIndex(changes: readonly Change[], revision: number): number {
  let start = 0;
  let end = changes.length;
  for (let i = 0; i < changes.length; i++) {
    const change = changes[i] as Change;
    if (!change.tombstone) continue;
    if (change.main >= revision) {
      end = i + 1;
      break;
    }
    start = i + 1;
  }
  for (let i = end - 1; i >= start; i--) if ((changes[i] as Change).main <= revision) return i;
  return start;
}

function fill(into: KeyState, from: Change): void {
  into.main = from.main;
  into.sub = from.sub;
  into.create = from.create;
  into.version = from.version;
  into.lease = from.lease;
  into.storedBytes = from.storedBytes;
}
