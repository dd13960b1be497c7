/**
 * The next keys that a `RangeCursor` will write, in key order. A window has a bounded size, so a range of any length
 * takes little memory. When the cursor has written one window, it reads the next from the index.
 */

import type { Bytes } from '../base/bytes.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { KeyValue } from '../wire/messages/key-value.js';
import { writeRangeKvPrefix } from '../wire/messages/kv-responses.js';
import { highOf, lowOf } from '../wire/proto/int64.js';
import type { Writer } from '../wire/proto/writer.js';
import type { KeyState, KeyVisitor } from './key-index.js';
import type { ScannedIndex } from './matching-scan.js';
import { RangeEntries } from './range-entries.js';
import { type RangeQuery, valueSource } from './range-query.js';

/** The size limit of a keys-only window, which holds the encoded keys. */
const windowBytesMax = 256 << 10;
/** The limits of a window while memory is short. */
const shortWindow = { keys: 32, bytes: 1024 };
/** The memory of a key in the window. */
const entryBytes = 24;

export class RangeWindow extends RangeEntries {
  /** The first key after this window, if there is one. */
  nextKey: Bytes | undefined;
  /** Number of key-values in this window and those after it. */
  remaining = 0;
  /** Selects the limits for a shortage of memory. */
  isSmall = false;
  /** True once the window is growing to hold all remaining keys, before a compaction drops them from the index. */
  isUnbounded = false;

  readonly #query: RangeQuery;
  readonly #encoded: Writer;
  readonly #kv: KeyValue;
  readonly #refill: KeyVisitor = (key, state) => this.count < this.remaining && this.addKey(key, state);

  /** Key-values that are made from the index alone are written to `encoded` at once. `kv` is scratch space. */
  constructor(query: RangeQuery, encoded: Writer, kv: KeyValue) {
    super();
    this.#query = query;
    this.#encoded = encoded;
    this.#kv = kv;
  }

  reset(): void {
    this.count = 0;
    this.nextKey = undefined;
    this.isUnbounded = false;
  }

  /** About how much memory the window takes. */
  get usedBytes(): number {
    return entryBytes * this.count + this.#encoded.bytes.length;
  }

  /** About how much memory the window takes when it is full. */
  get bytesMax(): number {
    const { keys, bytes } = this.isSmall ? shortWindow : { keys: workSizes.windowKeys, bytes: windowBytesMax };
    return entryBytes * keys + (this.#query.valueSource === valueSource.fromIndex ? bytes : 0);
  }

  /** About how much memory all remaining keys would take, in a range whose key-values encode to `kvsBytes`. */
  unboundedBytes(kvsBytes: number): number {
    return this.remaining * entryBytes + (this.#query.valueSource === valueSource.fromIndex ? kvsBytes : 0);
  }

  removeLimits(): void {
    this.isUnbounded = true;
    this.reserve(this.remaining);
  }

  /** Adds a key. Returns false when the window is full; the key then begins the next one. */
  addKey(key: Bytes, state: KeyState): boolean {
    const keysMax = this.isSmall ? shortWindow.keys : workSizes.windowKeys;
    const bytesMax = this.isSmall ? shortWindow.bytes : windowBytesMax;
    if (!this.isUnbounded && (this.count === keysMax || this.#encoded.at > bytesMax)) {
      this.nextKey = key.slice();
      return false;
    }
    const length = this.lengthOf(key, state);
    this.add(state, length, 0);
    if (this.#query.valueSource === valueSource.fromIndex) {
      writeRangeKvPrefix(this.#encoded, length);
      this.#kv.write(this.#encoded);
    }
    return true;
  }

  /** Length of the `KeyValue` as it will be returned. If it is made from the index, `#kv` holds it afterwards. */
  lengthOf(key: Bytes, state: KeyState): number {
    if (this.#query.valueSource === valueSource.stored) return state.storedBytes;
    const kv = this.#kv;
    kv.setKey(key, 0, key.length);
    kv.setValue(key, 0, 0);
    kv.createRevision = state.create;
    kv.modRevision = state.main;
    kv.version = state.version;
    kv.leaseLo = lowOf(state.lease);
    kv.leaseHi = highOf(state.lease);
    return kv.sizeBytes();
  }

  /** Drops the keys of the window, which the cursor has written. */
  advance(): void {
    this.remaining -= this.count;
    this.count = 0;
  }

  /** Adds keys from `nextKey` on, until the window is full or the scan has used its share. Returns the cost. */
  extend(index: ScannedIndex, end: Bytes | undefined, revision: number): number {
    const from = this.nextKey;
    if (from === undefined) return 0;
    this.nextKey = undefined;
    const next = index.scan(from, end, revision, this.#refill, workSizes.readCost / 2);
    this.nextKey ??= next;
    return next === undefined ? this.count : workSizes.readCost / 2;
  }
}
