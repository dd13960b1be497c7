/**
 * Stores the keys attached to each lease, outside the garbage-collected heap.
 *
 * All key bytes are in one arena. An entry (offset, length, lease) is found by the key's hash. The entries of one lease
 * are linked, so that all its keys are found when it ends. The space of detached keys is reclaimed when the arena is
 * full.
 */

import { type Bytes, compareBytes, growInto } from '../base/bytes.js';
import { check } from '../base/check.js';
import { sortedIndexes } from '../base/collections/merge-sort.js';
import { SlotTable } from '../base/collections/slot-table.js';
import { hashBytes } from '../base/hashes/hash.js';
import { type Budget, cost, type Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';

const none = -1;

export class AttachedKeys {
  readonly #table = new SlotTable();
  #arena = new Uint8Array(1024);
  #arenaEnd = 0;
  #deadBytes = 0;
  // One entry per key. `#next` of a free entry is the next free one.
  #offset = new Uint32Array(16);
  #length = new Uint32Array(16);
  #hash = new Int32Array(16);
  #lease = new Int32Array(16).fill(none);
  #next = new Int32Array(16);
  #previous = new Int32Array(16);
  /** The value of `serial` when the key was attached. A lease's entries are linked from the newest to the oldest. */
  #serial = new Float64Array(16);
  #used = 0;
  #free = none;
  /** Indexed by lease: its first entry. */
  #first = new Int32Array(16).fill(none);
  /** Indexed by lease: the number of its keys. */
  #count = new Int32Array(16);

  /** A sequence number that every attach increments. */
  serial = 0;
  #clearCount = 0;

  get size(): number {
    return this.#table.size;
  }

  /** Estimates the memory, allowing for arrays that grow by doubling and for the copies that listing keys makes. */
  get memoryBytes(): number {
    return 64 * this.size + 4 * (this.#arenaEnd - this.#deadBytes);
  }

  countOf(lease: number): number {
    return this.#count[lease] ?? 0;
  }

  attach(lease: number, key: Bytes): void {
    const hash = hashBytes(key);
    const at = this.#find(key, hash);
    if (at >= 0) {
      const entry = this.#table.slot(at);
      if (this.#lease[entry] === lease) return;
      this.#unlink(entry);
      this.#link(entry, lease);
      return;
    }
    const entry = this.#allocateEntry();
    this.#offset[entry] = this.#storeKey(key);
    this.#length[entry] = key.length;
    this.#hash[entry] = hash;
    this.#link(entry, lease);
    this.#table.insert(hash, entry);
  }

  detach(key: Bytes): void {
    const at = this.#find(key, hashBytes(key));
    if (at >= 0) this.#removeAt(at);
  }

  /** Returns copies of the lease's keys, in byte order, so that all members delete them in the same order. */
  keysOf(lease: number, max = Number.POSITIVE_INFINITY): Bytes[] {
    const keys: Bytes[] = [];
    for (
      let entry = this.#first[lease] ?? none;
      entry !== none && keys.length < max;
      entry = this.#next[entry] as number
    ) {
      const offset = this.#offset[entry] as number;
      keys.push(this.#arena.slice(offset, offset + (this.#length[entry] as number)));
    }
    return keys.sort(compareBytes);
  }

  /**
   * Passes all keys of a lease to `each`, over as many turns as the budget requires. Other keys may be attached and
   * detached meanwhile, and each key that stays is passed once. Sorts only if there are at most `leaseChainKeys` keys.
   */
  *forEachKey(lease: number, each: (key: Bytes) => void, budget: Budget): Work<void> {
    if (this.countOf(lease) <= workSizes.leaseChainKeys) {
      for (const key of this.keysOf(lease)) each(key);
      return;
    }
    // The links may change between two turns, so this scans all entries. An entry keeps its number while its key is
    // attached.
    for (let entry = 0; entry < this.#used; entry++) {
      budget.left -= cost.comparison / 8;
      if (this.#lease[entry] === lease) {
        each(this.keyAt(entry));
        budget.left -= cost.key;
      }
      if (budget.left <= 0) yield;
    }
  }

  /**
   * Returns the lease's entries, in the byte order of their keys, for `keyAt`. No key may be attached before the caller
   * has finished with them.
   */
  *sortedEntriesOf(lease: number, budget: Budget): Work<Uint32Array> {
    const entries = new Uint32Array(this.countOf(lease));
    let entry = this.#first[lease] ?? none;
    for (let at = 0; at < entries.length; at++, entry = this.#next[entry] as number) {
      entries[at] = entry;
      budget.left -= cost.key;
      if (budget.left <= 0) yield;
    }
    const isInOrder = (a: number, b: number) => this.#compare(entries[a] as number, entries[b] as number) <= 0;
    return (yield* sortedIndexes(entries.length, isInOrder, budget)).map((i) => entries[i] as number);
  }

  /**
   * Returns an entry of the lease whose key `matches`, or -1. Checks only keys that were attached after the serial
   * `after`, over as many turns as the budget requires. Misses no key that stays attached throughout.
   */
  *findAfter(lease: number, after: number, matches: (key: Bytes) => boolean, budget: Budget): Work<number> {
    let entry = this.newestOf(lease);
    for (let left = workSizes.leaseChainKeys; left > 0; left--, entry = this.#next[entry] as number) {
      if (entry === none || (this.#serial[entry] as number) <= after) return none;
      budget.left -= cost.key;
      if (matches(this.keyAt(entry))) return entry;
    }
    // As in `forEachKey`, the links may change between two turns. Restart after `clear`, which renumbers entries.
    let clears = this.#clearCount;
    for (entry = 0; entry < this.#used; entry++) {
      budget.left -= cost.comparison / 8;
      if (this.#lease[entry] === lease && (this.#serial[entry] as number) > after) {
        budget.left -= cost.key;
        if (matches(this.keyAt(entry))) return entry;
      }
      if (budget.left <= 0) yield;
      if (clears !== this.#clearCount) [clears, entry] = [this.#clearCount, -1];
    }
    return none;
  }

  /** The entry of the key that was attached last, or -1. */
  newestOf(lease: number): number {
    return this.#first[lease] ?? none;
  }

  /** The lease that the entry's key is attached to, or -1. */
  leaseAt(entry: number): number {
    return this.#lease[entry] as number;
  }

  /** A view of the entry's key. */
  keyAt(entry: number): Bytes {
    const offset = this.#offset[entry] as number;
    return this.#arena.subarray(offset, offset + (this.#length[entry] as number));
  }

  #compare(a: number, b: number): number {
    const [lengthA, lengthB] = [this.#length[a] as number, this.#length[b] as number];
    const [offsetA, offsetB] = [this.#offset[a] as number, this.#offset[b] as number];
    for (let i = 0; i < lengthA && i < lengthB; i++) {
      const difference = (this.#arena[offsetA + i] as number) - (this.#arena[offsetB + i] as number);
      if (difference !== 0) return difference;
    }
    return lengthA - lengthB;
  }

  clear(): void {
    this.#clearCount++;
    this.#table.clear();
    this.#arenaEnd = 0;
    this.#deadBytes = 0;
    this.#used = 0;
    this.#free = none;
    this.#lease.fill(none);
    this.#first.fill(none);
    this.#count.fill(0);
  }

  /** The position of `key` in the table, or -1. */
  #find(key: Bytes, hash: number): number {
    for (let at = this.#table.first(hash); at >= 0; at = this.#table.next(hash, at)) {
      if (this.#hasKey(this.#table.slot(at), key)) return at;
    }
    return -1;
  }

  #hasKey(entry: number, key: Bytes): boolean {
    if (this.#length[entry] !== key.length) return false;
    const offset = this.#offset[entry] as number;
    for (let i = 0; i < key.length; i++) if (this.#arena[offset + i] !== key[i]) return false;
    return true;
  }

  #removeAt(at: number): void {
    const entry = this.#table.slot(at);
    this.#table.remove(at);
    this.#unlink(entry);
    this.#lease[entry] = none;
    this.#deadBytes += this.#length[entry] as number;
    this.#next[entry] = this.#free;
    this.#free = entry;
  }

  #link(entry: number, lease: number): void {
    if (lease >= this.#first.length) this.#growLeases(lease);
    const first = this.#first[lease] as number;
    this.#lease[entry] = lease;
    this.#serial[entry] = ++this.serial;
    this.#next[entry] = first;
    this.#previous[entry] = none;
    if (first !== none) this.#previous[first] = entry;
    this.#first[lease] = entry;
    this.#count[lease] = (this.#count[lease] as number) + 1;
  }

  #unlink(entry: number): void {
    const lease = this.#lease[entry] as number;
    const next = this.#next[entry] as number;
    const previous = this.#previous[entry] as number;
    if (previous === none) this.#first[lease] = next;
    else this.#next[previous] = next;
    if (next !== none) this.#previous[next] = previous;
    this.#count[lease] = (this.#count[lease] as number) - 1;
  }

  #allocateEntry(): number {
    const entry = this.#free;
    if (entry !== none) {
      this.#free = this.#next[entry] as number;
      return entry;
    }
    if (this.#used === this.#offset.length) this.#growEntries();
    return this.#used++;
  }

  #growEntries(): void {
    const capacity = this.#offset.length * 2;
    this.#offset = growInto(this.#offset, new Uint32Array(capacity));
    this.#length = growInto(this.#length, new Uint32Array(capacity));
    this.#hash = growInto(this.#hash, new Int32Array(capacity));
    this.#lease = growInto(this.#lease, new Int32Array(capacity).fill(none));
    this.#next = growInto(this.#next, new Int32Array(capacity));
    this.#serial = growInto(this.#serial, new Float64Array(capacity));
    this.#previous = growInto(this.#previous, new Int32Array(capacity));
  }

  #growLeases(lease: number): void {
    const capacity = Math.max(lease + 1, this.#first.length * 2);
    this.#first = growInto(this.#first, new Int32Array(capacity).fill(none));
    this.#count = growInto(this.#count, new Int32Array(capacity));
  }

  /** Copies the key into the arena, and returns its offset. */
  #storeKey(key: Bytes): number {
    if (this.#arenaEnd + key.length > this.#arena.length) this.#compactArena(key.length);
    const offset = this.#arenaEnd;
    this.#arena.set(key, offset);
    this.#arenaEnd += key.length;
    return offset;
  }

  /** Copies the attached keys to a new arena. It is larger, unless half of the old one was free. */
  #compactArena(needed: number): void {
    const live = this.#arenaEnd - this.#deadBytes;
    let capacity = this.#arena.length;
    while (capacity < (live + needed) * 2) capacity *= 2;
    check(capacity <= 0x1_0000_0000, 'attached keys take less than 4 GiB');
    const arena = new Uint8Array(capacity);
    let end = 0;
    for (let entry = 0; entry < this.#used; entry++) {
      if (this.#lease[entry] === none) continue;
      const offset = this.#offset[entry] as number;
      const length = this.#length[entry] as number;
      arena.set(this.#arena.subarray(offset, offset + length), end);
      this.#offset[entry] = end;
      end += length;
    }
    this.#arena = arena;
    this.#arenaEnd = end;
    this.#deadBytes = 0;
  }
}
