/**
 * A write transaction. All its changes share one main revision, and sub revisions number them in order.
 *
 * Each `KeyValue` is encoded once, into a buffer that is reused. The same bytes are stored, returned by ranges and
 * sent to watchers. A transaction may take several turns. It sees its own changes at once. All other readers see them
 * after `end`.
 */
import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { Slab } from '../base/collections/slab.js';
import { type LeaseId, noLease } from '../base/ids.js';
import { Budget, cost } from '../base/tasks/work.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { highOf, lowOf } from '../wire/proto/int64.js';
import { KeyState, type KeyVisitor } from './key-index.js';
import type { Store } from './store.js';

export class WriteTxn {
  readonly #store: Store;
  readonly #state = new KeyState();
  readonly #kv = new KeyValue();
  readonly #slab = new Slab();
  #encoded = new Uint8Array(0);
  #open = false;
  /** The main revision of this transaction's changes. */
  #main = 0;
  #changeCount = 0;
  /** Number of puts, deletions and reads in this transaction, for the metrics. */
  #operationCount = 0;
  /** Keys that the deletion in progress has found, and whether each is attached to a lease. */
  readonly #keys: Bytes[] = [];
  readonly #leased: boolean[] = [];

  constructor(store: Store) {
    this.#store = store;
  }

  begin(): void {
    check(!this.#open, 'a write transaction ends before the next one begins');
    this.#open = true;
    this.#main = this.#store.revision + 1;
    this.#changeCount = 0;
    this.#operationCount = 0;
  }

  /** The revision as the transaction itself sees it. The first change increases it by one. */
  get revision(): number {
    return this.#changeCount === 0 ? this.#main - 1 : this.#main;
  }

  /** Writes a key. The caller must have checked that the lease exists. */
  put(key: Bytes, value: Bytes, lease: LeaseId): void {
    const store = this.#store;
    const state = this.#state;
    const kv = this.#kv;
    const main = this.#main;
    const sub = this.#nextSub();
    this.#operationCount++;
    store.counters.puts++;
    store.counters.putBytes += key.length + value.length;
    const beforeBytes = this.#trackedBytes(key);
    const previousLease = store.index.put(key, main, sub, lease, state);
    kv.setKey(key, 0, key.length);
    kv.setValue(value, 0, value.length);
    kv.createRevision = state.create;
    kv.modRevision = main;
    kv.version = state.version;
    kv.leaseLo = kv.leaseHi = 0;
    if (lease !== noLease) {
      kv.leaseLo = lowOf(lease);
      kv.leaseHi = highOf(lease);
    }
    const stored = this.#encode();
    store.index.setStoredBytes(stored.length);
    store.values.append(main, sub, false, stored);
    store.compactor.recordWrite(stored.length);
    if (lease !== previousLease) {
      if (lease === noLease) store.leases.detach(key);
      else store.leases.attach(lease, key);
    }
    store.listener?.changed(main, sub, false, key, stored);
    store.sizes?.resized(key, beforeBytes, stored.length);
  }

  /** The key's stored size. Returns 0 without a size listener, to save the lookup. */
  #trackedBytes(key: Bytes): number {
    const { sizes, index } = this.#store;
    return sizes !== undefined && index.find(key, this.#state) ? this.#state.storedBytes : 0;
  }

  /** Deletes one key. Returns the number of deleted keys, 0 or 1. */
  deleteKey(key: Bytes): number {
    this.#operationCount++;
    this.#store.counters.deletes++;
    if (!this.#store.index.find(key, this.#state)) return 0;
    this.#tombstone(key, this.#state.lease !== noLease);
    return 1;
  }

  /** Deletes the keys of [key, end), or all from `key` on if `end` is undefined. Returns how many it deleted. */
  deleteRange(key: Bytes, end: Bytes | undefined): number {
    const changes = this.#changeCount;
    this.countDelete();
    const unbounded = new Budget();
    for (let next: Bytes | undefined = key; next !== undefined;) next = this.deleteSome(next, end, unbounded);
    return this.#changeCount - changes;
  }

  /**
   * Deletes keys of a range until the budget is spent. The caller must call `countDelete` once for the entire range.
   * `beforeDelete` is called with each key's state before the key is deleted. Returns the key to continue from, or
   * undefined at the end.
   */
  deleteSome(
    key: Bytes,
    end: Bytes | undefined,
    budget: Budget,
    beforeDelete: (state: KeyState) => void = () => {},
  ): Bytes | undefined {
    const [keys, leased] = [this.#keys, this.#leased];
    const visit: KeyVisitor = (name, state) => {
      const copy = this.#slab.allocate(name.length);
      copy.set(name);
      keys.push(copy);
      leased.push(state.lease !== noLease);
      budget.left -= cost.change + name.length * cost.keyByte;
      beforeDelete(state);
      return true;
    };
    const next = this.#store.visitSome(key, end, this.revision, visit, budget);
    for (let i = 0; i < keys.length; i++) this.#tombstone(keys[i] as Bytes, leased[i] as boolean);
    keys.length = leased.length = 0;
    return next;
  }

  countDelete(): void {
    this.#operationCount++;
    this.#store.counters.deletes++;
  }

  /** The encoded `KeyValue` of `key` as the transaction sees it. Valid until the next call to the store. */
  get(key: Bytes): Bytes | undefined {
    const state = this.#state;
    return this.#store.index.find(key, state) ? this.#store.getStored(state.main, state.sub) : undefined;
  }

  /** Counts a read that is part of the transaction. */
  countRead(): void {
    this.#operationCount++;
    this.#store.counters.ranges++;
  }

  /** Number of changes so far. */
  get changes(): number {
    return this.#changeCount;
  }

  /** Encodes `#kv` into a reused buffer. The result is valid until the next call. */
  #encode(): Bytes {
    const length = this.#kv.sizeBytes();
    if (length > this.#encoded.length) this.#encoded = new Uint8Array(2 * length);
    return this.#encoded.subarray(0, this.#kv.encodeInto(this.#encoded, 0));
  }

  #nextSub(): number {
    this.#store.isChanging = true;
    return this.#changeCount++;
  }

  #tombstone(key: Bytes, leased: boolean): void {
    const store = this.#store;
    const kv = this.#kv;
    const sub = this.#nextSub();
    const beforeBytes = this.#trackedBytes(key);
    check(store.index.tombstone(key, this.#main, sub), 'a key that a deletion found is alive');
    kv.setKey(key, 0, key.length);
    kv.setValue(key, 0, 0);
    kv.createRevision = kv.modRevision = kv.version = kv.leaseLo = kv.leaseHi = 0;
    const stored = this.#encode();
    store.values.append(this.#main, sub, true, stored);
    store.compactor.recordWrite(stored.length);
    if (leased) store.leases.detach(key);
    store.listener?.changed(this.#main, sub, true, key, stored);
    store.sizes?.resized(key, beforeBytes, 0);
  }

  /** Ends the transaction. Returns the store's revision, which is one higher than before if anything changed. */
  end(): number {
    const store = this.#store;
    check(this.#open, 'a write transaction ends only once');
    this.#open = false;
    if (this.#operationCount > 1) store.counters.txns++;
    if (this.#changeCount > 0) {
      store.revision = this.#main;
      store.isChanging = false;
      store.listener?.committed(this.#main);
    }
    return store.revision;
  }
}
