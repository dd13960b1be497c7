/**
 * The key layout of a queue, and how an item moves between its sections:
 *
 *     later/DUE/ITEM ──► ready/ITEM ◄──► taken/ITEM ──► done
 *                            ▲           worker/ITEM
 *                            └─ failed/ITEM ◄──┘
 *
 * A released item may also return to `later`. `attempts/ITEM` is put each time that the item returns, and is deleted
 * when the item is done. `attempt-record.ts` describes its value.
 *
 * `worker/ITEM` is attached to the worker's lease. It is created and deleted together with `taken/ITEM`, unless the
 * lease ends. A taken item without a worker key is therefore an orphan, and returns to `ready`.
 *
 * `ITEM` sorts by priority, and then by the store's revision when it was added, so the first key is the next item.
 * It ends with the item's ID, if there is one. `ids.ts` describes the section `ids`.
 */
import { randomUUID } from 'node:crypto';
import { check } from '../../base/check.js';
import {
  abortable,
  type Comparison,
  EtcdError,
  type Lease,
  type Namespace,
  type Operation,
  type Pair,
  QuotaExceededError,
  retry,
  WaitQueueEntry,
} from '../../client/index.js';
import { numericRange } from '../names.js';
import { retryOverQuota } from '../retry-over-quota.js';
import { decodeRecord, encodeRecord } from './attempt-record.js';
import { newClaimant } from './claimant.js';
import { freeingId } from './derived-operations.js';
import { type Claim, type ItemOutcome, itemLostError } from './item.js';
import { encodedId, idOf } from './item-id.js';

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

const isTooLarge = (cause: unknown): boolean =>
  cause instanceof EtcdError && (cause.is('requestTooLarge') || cause.text.includes('larger than max'));

export const itemPattern = String.raw`\d{5}/\d{16}/\d{3}-[^/]+`;
/** Matches an item's key after the queue name. Other keys belong to nested queues, such as `jobs/ready`. */
const keyPattern = new RegExp(String.raw`^(?:ready|taken|worker|failed|later/\d{15})/${itemPattern}$`);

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

  failed(item = ''): string {
    return `${this.#name}/failed/${item}`;
  }

  /** The tilde keeps these keys apart from those of a queue or lock that is named `NAME/ids`. */
  id(id = ''): string {
    return `${this.#name}/ids/~${encodedId(id)}`;
  }

  /** Whether a key under the queue's name is one of its items. */
  readonly isOwn = (key: string): boolean => keyPattern.test(key.slice(this.#name.length + 1));

  /** Returns the key of an unclaimed item. */
  unclaimed(item: string, dueMs: number | undefined): string {
    return dueMs === undefined ? this.ready(item) : this.later(dueMs, item);
  }

  attempts(item: string) {
    return this.#keys.at(this.#attemptsKey(item));
  }

  #attemptsKey(item: string): string {
    return `${this.#name}/attempts/${item}`;
  }

  /** Names a new item. `index` orders the items that are added together. */
  newItemName(priority: number, revision: number, index: number, id?: string): string {
    const order = `${digits(priority - priorityMin, 5)}/${digits(revision, 16)}`;
    return `${order}/${digits(index, 3)}-${randomUUID()}${id === undefined ? '' : `.${encodedId(id)}`}`;
  }

  /** Returns the due time of a key in `later`, and undefined for any other key. */
  dueMsOf(key: string): number | undefined {
    return key.startsWith(this.later()) ? Number.parseInt(key.slice(this.later().length), 10) : undefined;
  }

  /** Extracts the item's name from a key in any section. */
  itemNameOf(key: string): string {
    return key.split('/').slice(-3).join('/');
  }

  /**
   * Returns keys of which at least one exists for as long as the item that was added under `key` does. An item reaches
   * another key in `later` only by a release or a postponement, which leave its `attempts` key.
   */
  keysOfItem(key: string): string[] {
    const item = this.itemNameOf(key);
    return [...new Set([key, this.ready(item), this.taken(item), this.failed(item), this.#attemptsKey(item)])];
  }

  /** Returns conditions that all hold only if the item that was added under `key` is gone, or was never added. */
  isAbsent(key: string): Comparison[] {
    return this.keysOfItem(key).map((each) => this.#keys.at(each).version.equals(0));
  }

  /** Deletes the keys that describe an item, for a transaction that removes the item itself. */
  deleteRecords(item: string): Operation<unknown>[] {
    const id = idOf(item);
    return [
      this.attempts(item).delete(),
      ...(id === undefined ? [] : [freeingId(this.#keys, this.#keys.at(this.id(id)))]),
    ];
  }

  /** Claims an item. Resolves to undefined if another worker took it first, and rejects if a quota is full. */
  async take(pair: Pair, lease: Lease): Promise<Claim | undefined> {
    const { signal } = lease;
    const item = this.itemNameOf(pair.key);
    const worker = this.#keys.at(this.worker(item));
    const attempts = this.attempts(item).get();
    const claimant = newClaimant();
    const txn = this.#keys
      .txn()
      .if(this.#keys.at(pair.key).modRevision.equals(pair.modRevision))
      .then(attempts, worker.put(claimant, { lease }), ...this.#move(pair, this.taken(item)))
      .else(attempts, worker.get());
    const commit = () => txn.commit({ signal });
    const done = await retry(commit, signal).catch((cause: unknown) => {
      // The item may be ours, so ask until the cluster says. Otherwise do not wait, because that would hold up the
      // items that were claimed together with this one, and only those can free the quota.
      if (cause instanceof QuotaExceededError && cause.is('outcomeUnknown')) return retryOverQuota(commit, signal);
      if (!isTooLarge(cause)) throw cause;
      return this.#failOversized(pair, signal);
    });
    if (done === undefined) return undefined;
    // An earlier attempt may have succeeded, and its response been lost.
    const found = done.succeeded ? undefined : done.results[1];
    if (!done.succeeded && found?.text() !== claimant) return undefined;
    const entry = new ItemEntry(this.#keys, this.worker(item), lease, found?.createRevision ?? done.revision);
    const record = decodeRecord(done.results[0]);
    return { entry, pair, attempt: record.attempts + 1, wasOrphaned: record.isOrphaned === true };
  }

  /** Sets aside an item that is too large to claim, because it would block those behind it. */
  async #failOversized(pair: Pair, signal: AbortSignal): Promise<undefined> {
    const txn = this.#keys
      .txn()
      .if(this.#keys.at(pair.key).modRevision.equals(pair.modRevision))
      .then(...this.#move(pair, this.failed(this.itemNameOf(pair.key))));
    await retryOverQuota(() => txn.commit({ signal }), signal);
    return undefined;
  }

  async settle(claim: Claim, outcome: ItemOutcome): Promise<void> {
    await this.#settle(claim, outcome).catch((cause: unknown) => {
      if (!('failure' in outcome && isTooLarge(cause))) throw cause;
      return this.#settle(claim, { failure: '' });
    });
  }

  /** Returns the operations that carry out `outcome`, once the item has left `taken`. */
  #operationsFor(outcome: ItemOutcome, { pair: { key, valueBytes }, attempt }: Claim): Operation<unknown>[] {
    const item = this.itemNameOf(key);
    const putAt = (to: string) => this.#keys.at(to).put(valueBytes);
    if ('also' in outcome) return [...this.deleteRecords(item), ...outcome.also];
    if ('failure' in outcome) return [this.attempts(item).put(outcome.failure), putAt(this.failed(item))];
    if ('isUndelivered' in outcome) return [putAt(this.ready(item))];
    const { dueMs, isUncounted, isOrphaned } = outcome;
    const record = encodeRecord({ attempts: isUncounted ? attempt - 1 : attempt, isOrphaned, dueMs });
    return [this.attempts(item).put(record), putAt(this.unclaimed(item, dueMs))];
  }

  async #settle(claim: Claim, outcome: ItemOutcome): Promise<void> {
    const { lease, exists, key } = claim.entry;
    const item = this.itemNameOf(key);
    const next = this.#operationsFor(outcome, claim);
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

  /** Moves due items to `ready`. Stops at those that another worker has already moved. */
  async moveDue(all: readonly Pair[], signal: AbortSignal): Promise<void> {
    for (let rest = all; rest.length > 0;) {
      const count = await this.#moveBatch(rest.slice(0, batchSizeOf(rest.map(({ valueBytes }) => valueBytes))), signal);
      if (count === 0) return;
      rest = rest.slice(count);
    }
  }

  /** Resolves to the number of items that it has moved. */
  async #moveBatch(due: readonly Pair[], signal: AbortSignal): Promise<number> {
    const txn = this.#keys
      .txn()
      .if(...due.map(({ key, modRevision }) => this.#keys.at(key).modRevision.equals(modRevision)))
      .then(...due.flatMap((pair) => this.#move(pair, this.ready(this.itemNameOf(pair.key)))));
    try {
      const { succeeded } = await retryOverQuota(() => txn.commit({ signal }), signal);
      return succeeded ? due.length : 0;
    } catch (cause) {
      // The cluster's limits may be lower than the defaults.
      const exceedsLimits = isTooLarge(cause) || (cause instanceof EtcdError && cause.is('tooManyOps'));
      if (due.length === 1 || !exceedsLimits) throw cause;
      return this.#moveBatch(due.slice(0, due.length >> 1), signal);
    }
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
    const item = this.itemNameOf(key);
    const { pairs } = await retry(() => this.#keys.getMany([key, this.#attemptsKey(item)], { signal }), signal);
    const [pair, attempts] = pairs;
    if (pair === undefined) return;
    const record = encodeRecord({ attempts: decodeRecord(attempts).attempts + 1, isOrphaned: true });
    const txn = this.#keys
      .txn()
      .if(this.#keys.at(key).modRevision.equals(pair.modRevision), this.#keys.at(this.worker(item)).version.equals(0))
      .then(this.attempts(item).put(record), ...this.#move(pair, this.ready(item)));
    await retryOverQuota(() => txn.commit({ signal }), signal);
  }

  #move({ key, valueBytes }: Pair, to: string) {
    return [this.#keys.at(key).delete(), this.#keys.at(to).put(valueBytes)] as const;
  }
}
