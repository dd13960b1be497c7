/**
 * Lease store: all leases, the time to live that each was granted, and the keys attached to them.
 *
 * This is replicated state. All members have the same store, because it changes only as entries are applied. The store
 * does not say when a lease expires. Only the leader tracks that, in `deadlines.ts`, which listens to the changes of
 * the store.
 *
 * A lease is a slot number in typed arrays, and needs no object. Each lease is also a record `lease`/id in the value
 * store, so that it is committed together with its attached keys.
 *
 * Invariant: a lease leaves the store only through `revoke`. The passing of time removes nothing.
 */
import { type Bytes, growInto, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { SlotTable } from '../base/collections/slot-table.js';
import { mixHash } from '../base/hashes/hash.js';
import { type LeaseId, noLease } from '../base/ids.js';
import type { Budget, Work } from '../base/tasks/work.js';
import { buckets } from '../mvcc/buckets.js';
import type { LeaseAttachments } from '../mvcc/lease-attachments.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { writeLeaseKey } from '../wire/messages/lease-time-to-live.js';
import { Writer } from '../wire/proto/writer.js';
import { AttachedKeys } from './attached-keys.js';
import { KeyChecks } from './key-checks.js';
import { decodeLease, encodeLease, leaseKey } from './record.js';

/** About 285 years. Source: etcd `MaxLeaseTTL`. */
export const ttlSecondsMax = 9_000_000_000;
/** The memory of a lease, with its deadline, including the spare capacity of columns that double. */
export const memoryPerLeaseBytes = 200;

export type LeaseSlot = number;
export type GrantResult =
  | { readonly ok: true; readonly ttlSeconds: number }
  | { readonly ok: false; readonly error: 'leaseNotFound' | 'leaseExists' | 'leaseTtlTooLarge' };

/** Notified after each change of the store. A revocation is reported before the slot becomes free. */
export interface LeaseListener {
  granted(slot: LeaseSlot): void;
  revoked(slot: LeaseSlot): void;
  /** The store was loaded again, and all earlier slots are invalid. */
  restored(): void;
}

/** The shortest time to live that is granted. A shorter lease would expire during a leader election. */
export function ttlSecondsMin(electionTicks: number, tickMs: number): number {
  return Math.ceil((3 * electionTicks * tickMs) / 2 / 1000);
}

const idBox = new BigInt64Array(1);
const idHalves = new Int32Array(idBox.buffer);

function hashId(id: bigint): number {
  idBox[0] = id;
  return mixHash((idHalves[0] as number) ^ Math.imul(idHalves[1] as number, 0x9e3779b1));
}

export class LeaseStore implements LeaseAttachments {
  readonly #values: ValueStore;
  readonly #ttlSecondsMin: number;
  readonly #keys = new AttachedKeys();
  readonly keyChecks = new KeyChecks(this.#keys);
  readonly #table = new SlotTable();
  #ids = new BigInt64Array(16);
  #ttlSeconds = new Float64Array(16);
  /** The remaining time at the last checkpoint; 0 if there was none. */
  #remainingSeconds = new Float64Array(16);
  #used = 0;
  readonly #freeSlots: number[] = [];
  readonly #listeners: LeaseListener[] = [];
  /** The key of the first record that `load` has not read yet. */
  #nextLoadKey: Bytes = noBytes;

  constructor(values: ValueStore, secondsMin: number) {
    this.#values = values;
    this.#ttlSecondsMin = secondsMin;
  }

  addListener(listener: LeaseListener): void {
    this.#listeners.push(listener);
  }

  get memoryBytes(): number {
    return memoryPerLeaseBytes * this.size + this.#keys.memoryBytes;
  }

  get size(): number {
    return this.#table.size;
  }

  /** All slots in use are below this number. */
  get slotsEnd(): number {
    return this.#used;
  }

  grant(id: LeaseId, ttlSeconds: number): GrantResult {
    // A member chooses an id before it proposes a grant. If another implementation proposes one without an id, it is
    // rejected with the same error as in etcd's lessor.
    if (id === noLease) return { ok: false, error: 'leaseNotFound' };
    if (ttlSeconds > ttlSecondsMax) return { ok: false, error: 'leaseTtlTooLarge' };
    if (this.slotOf(id) >= 0) return { ok: false, error: 'leaseExists' };
    const granted = Math.max(ttlSeconds, this.#ttlSecondsMin);
    const slot = this.#add(id, granted, 0);
    this.#write(slot);
    for (const listener of this.#listeners) listener.granted(slot);
    return { ok: true, ttlSeconds: granted };
  }

  /** Removes a lease, or returns false if it does not exist. Delete its keys first, with `forEachKeyInOrder`. */
  revoke(id: LeaseId): boolean {
    const at = this.#find(id);
    if (at < 0) return false;
    const slot = this.#table.slot(at);
    check(
      this.#keys.countOf(slot) === 0,
      'a lease is removed after its keys, because nothing would ever delete them without it',
    );
    for (const listener of this.#listeners) listener.revoked(slot);
    this.#table.remove(at);
    this.#ids[slot] = noLease;
    this.#freeSlots.push(slot);
    this.#values.deleteRecord(buckets.lease, leaseKey(id));
    return true;
  }

  /** Records a lease's remaining time for the next leader. `persist` depends on the cluster's version. */
  checkpoint(id: LeaseId, remainingSeconds: number, persist: boolean): void {
    const slot = this.slotOf(id);
    if (slot < 0) return;
    this.#remainingSeconds[slot] = remainingSeconds;
    if (persist) this.#write(slot);
  }

  has(id: LeaseId): boolean {
    return this.#find(id) >= 0;
  }

  /** Returns the lease's slot, or -1. The slot is valid until the lease is revoked. */
  slotOf(id: LeaseId): LeaseSlot {
    const at = this.#find(id);
    return at < 0 ? -1 : this.#table.slot(at);
  }

  /** Returns a copy of the lease IDs, indexed by slot. Free slots hold `noLease`. */
  copyIds(): BigInt64Array {
    return this.#ids.slice(0, this.#used);
  }

  /** Returns `noLease` if the slot is free. */
  idOf(slot: LeaseSlot): LeaseId {
    return this.#ids[slot] as LeaseId;
  }

  ttlSecondsOf(slot: LeaseSlot): number {
    return this.#ttlSeconds[slot] as number;
  }

  /** The time to live under a new leader: what was left at the last checkpoint, or else what was granted. */
  initialTtlSecondsOf(slot: LeaseSlot): number {
    const remaining = this.#remainingSeconds[slot] as number;
    return remaining > 0 ? remaining : this.ttlSecondsOf(slot);
  }

  checkpointedSecondsOf(slot: LeaseSlot): number {
    return this.#remainingSeconds[slot] as number;
  }

  keyCountOf(slot: LeaseSlot): number {
    return this.#keys.countOf(slot);
  }

  /** Returns the attached keys. If there are more than `max`, it returns only `sample` of them. */
  sampleKeysOf(slot: LeaseSlot, max: number, sample: number): { readonly keys: Bytes[]; readonly isAll: boolean } {
    const isAll = this.#keys.countOf(slot) <= max;
    return { keys: this.#keys.keysOf(slot, isAll ? max : sample), isAll };
  }

  /** Returns the attached keys, encoded as fields of the time-to-live response. */
  *encodedKeysOf(slot: LeaseSlot, budget: Budget): Work<Bytes> {
    const writer = new Writer();
    yield* this.#keys.forEachKey(slot, (key) => writeLeaseKey(writer, key), budget);
    return writer.bytes.subarray(0, writer.at);
  }

  /**
   * Passes the attached keys to `each`, in byte order, over as many turns as the budget requires. `each` may detach the
   * key that it gets. The store must not otherwise change until the iteration ends. The key is valid only during the
   * call.
   */
  *forEachKeyInOrder(slot: LeaseSlot, each: (key: Bytes) => void, budget: Budget): Work<void> {
    for (const entry of yield* this.#keys.sortedEntriesOf(slot, budget)) {
      check(
        this.#keys.leaseAt(entry) === slot,
        'no key moves to another lease while the keys of its lease are visited',
      );
      each(this.#keys.keyAt(entry));
      if (budget.left <= 0) yield;
    }
  }

  attach(id: LeaseId, key: Bytes): void {
    const slot = this.slotOf(id);
    if (slot >= 0) this.#keys.attach(slot, key);
  }

  detach(key: Bytes): void {
    if (this.#keys.size > 0) this.#keys.detach(key);
  }

  /** Empties the store, so that `load` can fill it. */
  clear(): void {
    this.#keys.clear();
    this.#table.clear();
    this.#ids.fill(noLease);
    this.#used = 0;
    this.#freeSlots.length = 0;
    this.#nextLoadKey = noBytes;
  }

  /**
   * Loads up to `max` more leases from the records in the value store. Returns true when all are loaded. The MVCC store
   * attaches their keys when it loads.
   */
  load(max: number): boolean {
    let left = max;
    let next: Bytes | undefined;
    const visit = (key: Bytes, value: Bytes) => {
      if (left-- <= 0) {
        next = key.slice();
        return false;
      }
      const { id, ttlSeconds, remainingSeconds } = decodeLease(value);
      this.#add(id, Math.max(ttlSeconds, this.#ttlSecondsMin), remainingSeconds);
      return true;
    };
    this.#values.scanRecords(buckets.lease, visit, this.#nextLoadKey);
    if (next !== undefined) {
      this.#nextLoadKey = next;
      return false;
    }
    for (const listener of this.#listeners) listener.restored();
    return true;
  }

  #write(slot: LeaseSlot): void {
    const id = this.idOf(slot);
    const record = encodeLease(id, this.ttlSecondsOf(slot), this.checkpointedSecondsOf(slot));
    this.#values.setRecord(buckets.lease, leaseKey(id), record);
  }

  #find(id: LeaseId): number {
    const hash = hashId(id);
    for (let at = this.#table.first(hash); at >= 0; at = this.#table.next(hash, at)) {
      if (this.#ids[this.#table.slot(at)] === id) return at;
    }
    return -1;
  }

  #add(id: LeaseId, ttlSeconds: number, remainingSeconds: number): LeaseSlot {
    check(id !== noLease, 'no lease has the id that means "none"');
    const slot = this.#freeSlots.pop() ?? this.#used++;
    if (slot === this.#ids.length) this.#grow();
    this.#ids[slot] = id;
    this.#ttlSeconds[slot] = ttlSeconds;
    this.#remainingSeconds[slot] = remainingSeconds;
    this.#table.insert(hashId(id), slot);
    return slot;
  }

  #grow(): void {
    const capacity = this.#ids.length * 2;
    const ids = new BigInt64Array(capacity);
    ids.set(this.#ids);
    this.#ids = ids;
    this.#ttlSeconds = growInto(this.#ttlSeconds, new Float64Array(capacity));
    this.#remainingSeconds = growInto(this.#remainingSeconds, new Float64Array(capacity));
  }
}
