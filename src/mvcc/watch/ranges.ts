/**
 * The index of watched ranges: it finds the groups whose ranges contain a key.
 *
 * Most watchers watch a single key or a prefix, so these are in hash tables. One pass over the key yields the hash of
 * each of its prefixes, and a lookup is made only for lengths that are watched. The cost is that of hashing the key,
 * whether one range is watched or a hundred thousand. All other ranges are in a tree, and so are those with a pattern.
 * The caller matches the patterns, because it must limit that work.
 */

import type { Bytes } from '../../base/bytes.js';
import { SlotTable } from '../../base/collections/slot-table.js';
import { hashByte, hashBytes, hashStart, mixHash } from '../../base/hashes/hash.js';
import type { Glob } from '../../base/keys/glob.js';
import { endOfKey, endOfPrefix } from '../../base/keys/range-ends.js';
import { IntervalTree } from './interval-tree.js';
import { type RangeKind, WatcherGroup } from './watcher.js';

/** The exclusive end of a watched range; undefined if it has none. */
export function endOfGroup({ kind, key, end }: WatcherGroup): Bytes | undefined {
  if (kind === 'other') return end;
  return kind === 'key' ? endOfKey(key) : endOfPrefix(key);
}

function kindOf(key: Bytes, end: Bytes | undefined): RangeKind {
  if (end === undefined) return 'other';
  if (end.length === key.length + 1 && end[key.length] === 0 && beginsWith(end, key, key.length)) return 'key';
  // The range of a prefix ends at the prefix with its last byte increased by one. Trailing 0xff bytes are removed
  // first.
  const last = end.length - 1;
  if (end.length === 0 || end.length > key.length || !beginsWith(end, key, last)) return 'other';
  if (end[last] !== (key[last] as number) + 1) return 'other';
  for (let i = end.length; i < key.length; i++) if (key[i] !== 0xff) return 'other';
  return 'prefix';
}

function beginsWith(bytes: Bytes, prefix: Bytes, length: number): boolean {
  for (let i = 0; i < length; i++) if (bytes[i] !== prefix[i]) return false;
  return true;
}

export class Ranges {
  /** Result of the last `match`, unordered. Only as many elements are valid as `match` returned. */
  readonly hits: WatcherGroup[] = [];
  readonly #groups: (WatcherGroup | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  readonly #keys = new SlotTable();
  readonly #prefixes = new SlotTable();
  readonly #others = new IntervalTree();
  /** The distinct lengths of watched prefixes in ascending order, and the number of prefixes of each length. */
  readonly #prefixLengths: number[] = [];
  readonly #prefixCounts: number[] = [];

  get size(): number {
    return this.#keys.size + this.#prefixes.size + this.#others.size;
  }

  /** Finds the groups whose ranges contain `key` and puts them into `hits`. Returns their number. */
  match(key: Bytes): number {
    let count = 0;
    let hash = hashStart;
    let at = 0;
    const lengths = this.#prefixLengths;
    for (let i = 0; i < lengths.length; i++) {
      const length = lengths[i] as number;
      if (length > key.length) break;
      while (at < length) hash = hashByte(hash, key[at++] as number);
      const group = this.#lookUp(this.#prefixes, mixHash(hash), key, length);
      if (group !== undefined) this.hits[count++] = group;
    }
    if (this.#keys.size > 0) {
      while (at < key.length) hash = hashByte(hash, key[at++] as number);
      const group = this.#lookUp(this.#keys, mixHash(hash), key, key.length);
      if (group !== undefined) this.hits[count++] = group;
    }
    return this.#others.size === 0 ? count : this.#others.findContaining(key, this.hits, count);
  }

  /** The group of this range. Creates it if the range is not watched yet, with copies of the bytes. */
  getOrCreateGroup(key: Bytes, end: Bytes | undefined, glob?: Glob): WatcherGroup {
    const kind = glob === undefined ? kindOf(key, end) : 'other';
    if (kind === 'other') {
      const known = this.#others.find({ key, end, glob });
      if (known !== undefined) return known;
      const group = new WatcherGroup(kind, key.slice(), end?.slice(), -1, glob);
      this.#others.insert(group);
      return group;
    }
    const table = kind === 'key' ? this.#keys : this.#prefixes;
    const hash = hashBytes(key);
    const known = this.#lookUp(table, hash, key, key.length);
    if (known !== undefined) return known;
    const slot = this.#freeSlots.pop() ?? this.#groups.length;
    // The end follows from the key, so only the key is stored.
    const group = new WatcherGroup(kind, key.slice(), undefined, slot);
    this.#groups[slot] = group;
    table.insert(hash, slot);
    if (kind === 'prefix') this.#countPrefix(key.length, 1);
    return group;
  }

  /** All groups, unordered. */
  all(): WatcherGroup[] {
    const groups = this.#others.all();
    for (const group of this.#groups) if (group !== undefined) groups.push(group);
    return groups;
  }

  /** Removes a group that has no watchers left. */
  remove(group: WatcherGroup): void {
    if (group.slot < 0) {
      this.#others.remove(group);
      return;
    }
    const hash = hashBytes(group.key);
    if (!removeSlot(this.#keys, hash, group.slot)) {
      removeSlot(this.#prefixes, hash, group.slot);
      this.#countPrefix(group.key.length, -1);
    }
    this.#groups[group.slot] = undefined;
    this.#freeSlots.push(group.slot);
  }

  #lookUp(table: SlotTable, hash: number, key: Bytes, length: number): WatcherGroup | undefined {
    for (let at = table.first(hash); at >= 0; at = table.next(hash, at)) {
      const group = this.#groups[table.slot(at)];
      if (group !== undefined && group.key.length === length && beginsWith(key, group.key, length)) return group;
    }
    return undefined;
  }

  #countPrefix(length: number, change: number): void {
    let at = this.#prefixLengths.findIndex((each) => each >= length);
    if (at < 0) at = this.#prefixLengths.length;
    if (this.#prefixLengths[at] !== length) {
      this.#prefixLengths.splice(at, 0, length);
      this.#prefixCounts.splice(at, 0, 0);
    }
    const count = (this.#prefixCounts[at] as number) + change;
    this.#prefixCounts[at] = count;
    if (count > 0) return;
    this.#prefixLengths.splice(at, 1);
    this.#prefixCounts.splice(at, 1);
  }
}

function removeSlot(table: SlotTable, hash: number, slot: number): boolean {
  for (let at = table.first(hash); at >= 0; at = table.next(hash, at)) {
    if (table.slot(at) !== slot) continue;
    table.remove(at);
    return true;
  }
  return false;
}
