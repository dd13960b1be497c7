/**
 * The key layout of a queue, and how an item moves between its sections:
 *
 *     later/DUE/ITEM ──► ready/ITEM ◄──► taken/ITEM ──► done
 *                                        worker/ITEM
 *
 * A released item may also return to `later`. `attempts/ITEM` is put each time that the item returns, so its version
 * counts the attempts. It is deleted when the item is done.
 *
 * `worker/ITEM` is attached to the worker's lease. It is created and deleted together with `taken/ITEM`, unless the
 * lease ends. A taken item without a worker key is therefore an orphan, and returns to `ready`.
 *
 * `ITEM` sorts by priority, and then by the store's revision when it was added, so the first key is the next item.
 */
import { randomUUID } from 'node:crypto';
import { check } from '../../base/check.js';
import {
  abortable,
  type Comparison,
  EtcdError,
  type Lease,
  type Namespace,
  type Pair,
  retry,
  WaitQueueEntry,
} from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { numericRange } from '../names.js';
import { retryOverQuota } from '../retry-over-quota.js';
import { dueAfter, redeliveryDelayMs } from './delay.js';
import { type Claim, type ItemOutcome, itemLostError } from './item.js';

export const priorityMin = -50_000;
export const priorityMax = 49_999;
/** The number of items to add or move per transaction. The default limit is 128 operations, and a move takes two. */
export const batchSizeMax = 60;
/** The batch size limit, below the default request limit of 1.5 MiB. One item may be larger if the cluster allows. */
const batchBytesMax = 1 << 20;

/** Returns how many of the first values fit into one transaction. It is at least one. */
export function batchSizeOf(values: readonly (string | Uint8Array)[]): number {
  let bytes = 0;
  const tooMany = values.findIndex((value, i) => {
    bytes += Buffer.byteLength(value);
    return i === batchSizeMax || (i > 0 && bytes > batchBytesMax);
  });
  return tooMany < 0 ? values.length : tooMany;
}

/** The most bytes that a transaction adds to an item, apart from keys: an error message, a claim and a user's name. */
const moveOverheadBytes = 1_536;
/** The most keys that a transaction names when it moves one item. */
const moveKeysMax = 8;
/** An item of up to this size is assumed to fit any cluster's request limit, so adding it costs no padding. */
const unpaddedBytesMax = 8_192;

/** Whether the cluster has rejected a request for its bytes or its number of operations. */
const exceedsLimits = (cause: unknown): cause is EtcdError =>
  cause instanceof EtcdError && (cause.is('requestTooLarge', 'tooManyOps') || cause.text.includes('larger than max'));

const itemPattern = String.raw`\d{5}/\d{16}/\d{3}-[^/]+`;
/** Matches an item's key after the queue name. Other keys belong to nested queues, such as `jobs/ready`. */
const keyPattern = new RegExp(String.raw`^(?:ready|taken|worker|later/\d{15})/${itemPattern}$`);

const digits = (value: number, length: number) => String(value).padStart(length, '0');

/** A worker's claim on an item. It needs no watch, because it is lost only when its lease ends. */
class ItemEntry extends WaitQueueEntry {
  override untilDeleted(signal: AbortSignal): Promise<void> {
    return abortable(new Promise(() => {}), signal);
  }
}

export class QueueLayout {
  readonly #keys: Namespace;
  readonly #name: string;

  constructor(keys: Namespace, name: string) {
    this.#keys = keys;
    this.#name = name;
  }

  /** Returns an item's key, or the section's prefix if `item` is omitted. The other sections work the same way. */
  ready(item = ''): string {
    return `${this.#name}/ready/${item}`;
  }

  taken(item = ''): string {
    return `${this.#name}/taken/${item}`;
  }

  worker(item = ''): string {
    return `${this.#name}/worker/${item}`;
  }

  later(dueMs?: number, item = ''): string {
    return `${this.#name}/later/${dueMs === undefined ? '' : `${digits(dueMs, 15)}/`}${item}`;
  }

  /** Whether a key under the queue's name is one of its items. */
  readonly isOwn = (key: string): boolean => keyPattern.test(key.slice(this.#name.length + 1));

  /** Returns the key of an unclaimed item. */
  #unclaimedKey(item: string, dueMs: number | undefined): string {
    return dueMs === undefined ? this.ready(item) : this.later(dueMs, item);
  }

  #attempts(item: string) {
    return this.#keys.at(`${this.#name}/attempts/${item}`);
  }

  /** Names a new item. `index` orders the items that are added together. */
  newItemName(priority: number, revision: number, index: number): string {
    const order = `${digits(priority - priorityMin, 5)}/${digits(revision, 16)}`;
    return `${order}/${digits(index, 3)}-${randomUUID()}`;
  }

  /** Extracts the item's name from a key in any section. */
  itemNameOf(key: string): string {
    return key.split('/').slice(-3).join('/');
  }

  /** Adds items atomically. With `dueMs`, they are not delivered before that time. */
  async add(items: ReadonlyMap<string, string | Uint8Array>, dueMs: number | undefined, signal?: AbortSignal) {
    const keys = this.#keys;
    const keyOf = (item: string) => this.#unclaimedKey(item, dueMs);
    const [first = ''] = items.keys();
    // A retry after a lost response must not add the items again, even if a worker has already taken them.
    const isNew = [keyOf(first), this.ready(first), this.taken(first)].map((key) => keys.at(key).version.equals(0));
    isNew.push(this.#attempts(first).version.equals(0), ...this.#padding(first, [...items.values()]));
    const puts = [...items].map(([item, value]) => keys.at(keyOf(item)).put(value));
    const txn = keys
      .txn()
      .if(...isNew)
      .then(...puts);
    await markTimeoutAmbiguous(retry(() => txn.commit({ signal }), signal));
  }

  /**
   * Returns a condition that always holds, and makes an addition at least as large as any later move of its items. The
   * cluster then rejects an item that no worker could take.
   */
  #padding(item: string, values: readonly (string | Uint8Array)[]): Comparison[] {
    const key = this.later(0, item);
    const paddingBytes = moveOverheadBytes + moveKeysMax * this.#keys.at(key).id.length;
    if (values.every((value) => Buffer.byteLength(value) + paddingBytes <= unpaddedBytesMax)) return [];
    return [this.#keys.at(key + '.'.repeat(paddingBytes)).version.equals(0)];
  }

  /** Claims an item. Resolves to undefined if another worker took it first. */
  async take(pair: Pair, lease: Lease): Promise<Claim | undefined> {
    const { signal } = lease;
    const item = this.itemNameOf(pair.key);
    const worker = this.#keys.at(this.worker(item));
    const attempts = this.#attempts(item).get();
    const id = randomUUID();
    const txn = this.#keys
      .txn()
      .if(this.#keys.at(pair.key).modRevision.equals(pair.modRevision))
      .then(attempts, worker.put(id, { lease }), ...this.#move(pair, this.taken(item)))
      .else(attempts, worker.get());
    const done = await retryOverQuota(() => txn.commit({ signal }), signal);
    // An earlier attempt may have succeeded, and its response been lost.
    const found = done.succeeded ? undefined : done.results[1];
    if (!done.succeeded && found?.text() !== id) return undefined;
    const entry = new ItemEntry(this.#keys, this.worker(item), lease, found?.createRevision ?? done.revision);
    return { entry, pair, attempt: 1 + (done.results[0]?.version ?? 0) };
  }

  async settle(claim: Claim, outcome: ItemOutcome): Promise<void> {
    try {
      await this.#settle(claim, outcome);
    } catch (cause) {
      // Release the item if the cluster rejected the caller's operations, for example because they are too large.
      if ('also' in outcome && cause instanceof EtcdError)
        await this.#settle(claim, { dueMs: dueAfter(redeliveryDelayMs(claim.attempt)) }).catch(() => {});
      throw cause;
    }
  }

  async #settle({ entry, pair }: Claim, outcome: ItemOutcome): Promise<void> {
    const { lease, exists, key } = entry;
    const item = this.itemNameOf(key);
    const attempts = this.#attempts(item);
    const next =
      'also' in outcome
        ? [attempts.delete(), ...outcome.also]
        : [attempts.put(''), this.#keys.at(this.#unclaimedKey(item, outcome.dueMs)).put(pair.valueBytes)];
    const txn = this.#keys
      .txn()
      .if(exists)
      // Delete the item before its worker key, so that `untilAvailable` does not mistake it for an orphan.
      .then(this.#keys.at(this.taken(item)).delete(), this.#keys.at(key).delete(), ...next);
    let commits = 0;
    const commit = () => {
      commits++;
      return txn.commit();
    };
    // Do not wait for quota with the caller's own operations, because they may never fit.
    const { succeeded } = await ('also' in outcome ? retry : retryOverQuota)(commit, lease.signal);
    if (succeeded) return;
    // No other client settles the item while our lease exists, so an earlier attempt must have succeeded.
    const isOurs = commits > 1 && (await this.#leaseExists(lease));
    if (!isOurs) throw itemLostError(key);
  }

  /** Checks with the cluster that the lease exists, because another client may have revoked it. */
  async #leaseExists(lease: Lease): Promise<boolean> {
    const { remainingSeconds } = await retry(() => this.#keys.leases.status(lease.id), lease.signal);
    return remainingSeconds !== undefined;
  }

  /** Moves due items to `ready`. Does nothing if another worker has already moved them. */
  async moveDue(all: readonly Pair[], signal: AbortSignal): Promise<void> {
    const due = all.slice(0, batchSizeOf(all.map(({ valueBytes }) => valueBytes)));
    const txn = this.#keys
      .txn()
      .if(...due.map(({ key, modRevision }) => this.#keys.at(key).modRevision.equals(modRevision)))
      .then(...due.flatMap((pair) => this.#move(pair, this.ready(this.itemNameOf(pair.key)))));
    await retryOverQuota(() => txn.commit({ signal }), signal).catch((cause: unknown) => {
      // The cluster's limits may be lower than the defaults.
      if (due.length === 1 || !exceedsLimits(cause)) throw cause;
      return this.moveDue(due.slice(0, due.length >> 1), signal);
    });
  }

  /** Moves items whose workers are gone back to `ready`. Resolves to false if there were none. */
  async moveOrphans(signal: AbortSignal): Promise<boolean> {
    const keysOf = (section: string) => this.#keys.at(numericRange(section)).list({ keysOnly: true });
    const txn = this.#keys.txn().then(keysOf(this.taken()), keysOf(this.worker()));
    const done = await retry(() => txn.commit({ signal }), signal);
    check(done.succeeded, 'a transaction without conditions succeeds');
    const [taken, workers] = done.results;
    const present = new Set(workers.pairs.map(({ key }) => key));
    const orphans = taken.pairs.filter(({ key }) => this.isOwn(key) && !present.has(this.worker(this.itemNameOf(key))));
    for (const { key } of orphans) await this.#moveOrphan(key, signal);
    return orphans.length > 0;
  }

  async #moveOrphan(key: string, signal: AbortSignal): Promise<void> {
    const pair = await retry(() => this.#keys.get(key, { signal }), signal);
    if (pair === undefined) return;
    const item = this.itemNameOf(key);
    const txn = this.#keys
      .txn()
      .if(this.#keys.at(key).modRevision.equals(pair.modRevision), this.#keys.at(this.worker(item)).version.equals(0))
      .then(this.#attempts(item).put(''), ...this.#move(pair, this.ready(item)));
    await retryOverQuota(() => txn.commit({ signal }), signal);
  }

  #move({ key, valueBytes }: Pair, to: string) {
    return [this.#keys.at(key).delete(), this.#keys.at(to).put(valueBytes)] as const;
  }
}
