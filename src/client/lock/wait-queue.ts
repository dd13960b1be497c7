/**
 * A FIFO queue of keys, on which locks, elections and other recipes are built.
 *
 * Each waiter watches the key before its own, so a release wakes only the next waiter. By default, the keys, order and
 * conditions match the `concurrency` package of etcd's Go client, so both clients can share a queue.
 */
import { anySignal } from '../../base/timers/any-signal.js';
import type { CallOptions } from '../caller.js';
import { type Lease, LeaseEndedError } from '../lease/lease.js';
import { checkLockOptions, checkWaitOptions } from '../mistyped-options.js';
import type { Namespace } from '../namespace.js';
import { retry } from '../retry.js';
import { explainTimeout, type Limits, signalOf } from '../time-limit.js';
import { type SeenKey, untilDeleted } from '../watch/until-changed.js';
import { LockEndedError } from './lock-ended-error.js';
import { findEntry, isEntry, type QueueKeys, queueKeysOf } from './queue-keys.js';
import { type Enqueued, Ticket } from './ticket.js';
import { WaitQueueEntry } from './wait-queue-entry.js';

/** Options for acquiring a lock, or anything else that is held through a key with a lease. */
export interface LockOptions extends Limits {
  /**
   * The TTL of the lease on the key that represents this holder or waiter. If the process crashes, the key disappears
   * after this time. A process that is paused for longer than the TTL, for example while the machine sleeps, also loses
   * the key. Default: 15 seconds.
   */
  readonly ttlSeconds?: number | undefined;
  /**
   * Uses this lease instead of a new one. If the lease ends while you are still waiting for the lock, the call rejects
   * with `LockEndedError`.
   */
  readonly lease?: Lease | undefined;
}

/**
 * Options for a `WaitQueue`. They determine the key under which a waiter's entry is stored, and which other keys count
 * as entries of the same queue.
 */
export interface WaitOptions {
  /** The key of the entry. Default: the queue name, a slash, and the ID of the waiter's lease in hex. */
  readonly key?: string;
  /**
   * The prefix of the keys that form the queue. An entry waits until the older keys with this prefix are gone. Default:
   * the queue name followed by a slash.
   */
  readonly prefix?: string;
  /**
   * Selects the keys under the prefix that belong to this queue. By default, these are the keys that have no further
   * slash after the prefix, so that the lock `jobs` does not wait for the lock `jobs/42`. If you set `key` or `prefix`,
   * the default is all keys under the prefix.
   */
  readonly filter?: (key: string) => boolean;
  /**
   * Makes `wait` fail, instead of retrying, if the cluster is unreachable when the wait starts.
   * @internal
   */
  readonly failFast?: boolean;
  /**
   * How long an aborted wait tries to delete its key before it rejects, for a process that is about to exit.
   * @internal
   */
  readonly leaveMs?: number;
}

/**
 * An entry of a `WaitQueue` that has finished waiting. `leave` removes the entry from the queue. It also revokes the
 * entry's lease, unless you supplied that lease.
 */
export interface Acquired {
  readonly entry: WaitQueueEntry;
  /** True if the queue was empty when this entry joined. @internal */
  readonly wasFirst?: boolean;
  leave(options?: CallOptions): Promise<void>;
}

/**
 * A custom condition for `WaitQueue.wait`. The function must resolve when `entry` may stop waiting, and must reject
 * with the signal's reason if `signal` aborts.
 */
export type WaitCondition = (entry: WaitQueueEntry, signal: AbortSignal) => Promise<void>;

/**
 * Options that mimic `etcdctl`: `jobs` waits for `jobs/42`, and the wait fails if the cluster is unreachable at first.
 */
export const etcdctlOptions = { filter: () => true, failFast: true, leaveMs: 30_000 } as const satisfies WaitOptions;

/** The default of `LockOptions.ttlSeconds`. */
export const defaultTtlSeconds = 15;

type OnJoin<Result> = (acquired: Acquired, isFirst: boolean, waitSignal: AbortSignal) => Promise<Result>;

/** One attempt to wait in a queue. */
interface Attempt {
  readonly value: string;
  readonly lease: Lease;
  /** True if the lease was created for this attempt. */
  readonly ownsLease: boolean;
  readonly signal: AbortSignal | undefined;
}

/**
 * A first-in, first-out queue of waiting clients, on which locks and elections are built. Each waiter has an entry in
 * the queue, which is a key with a lease.
 */
export class WaitQueue {
  readonly #keys: Namespace;
  readonly #name: string;
  readonly #leaveMs: number | undefined;
  readonly #key: string | undefined;
  readonly #queue: QueueKeys;
  readonly #failFast: boolean;
  /** The leases that were lost during a wait. Their keys are about to disappear. */
  readonly #lostLeases = new Set<bigint>();

  constructor(keys: Namespace, name: string, options: WaitOptions = {}) {
    const { key, prefix, filter, leaveMs, failFast = false, ...others } = options;
    checkWaitOptions(others);
    // Without this check, all callers with a missing ID would share the lock `undefined`. Numeric names are allowed.
    if (!['string', 'number', 'bigint'].includes(typeof name))
      throw new TypeError(`the lock or election name must be a string, not ${name === null ? null : typeof name}`);
    this.#failFast = failFast;
    this.#keys = keys;
    this.#leaveMs = leaveMs;
    this.#name = name;
    this.#key = key;
    const defaults = queueKeysOf(name);
    const isDefault = key === undefined && prefix === undefined;
    this.#queue = { prefix: prefix ?? defaults.prefix, filter: filter ?? (isDefault ? defaults.filter : () => true) };
  }

  /**
   * Adds an entry to the queue, with `value` as the value of its key, and resolves when all earlier entries have left.
   * If you pass the function `condition`, the call does not wait for earlier entries, but for the promise that this
   * function returns. The entry is removed if the wait fails.
   */
  wait(value: string, options: LockOptions, condition?: WaitCondition): Promise<Acquired> {
    return this.#join(value, options, !this.#failFast, async (acquired, isFirst, waitSignal) => {
      if (condition !== undefined) await condition(acquired.entry, waitSignal);
      else if (!isFirst) await this.#untilFirst(acquired.entry, waitSignal);
      return requireAlive(acquired);
    });
  }

  /**
   * Adds an entry as `wait` does, but does not wait. If the queue already has an earlier entry, the call removes the
   * new entry and resolves to undefined.
   */
  tryAcquire(value: string, options: LockOptions): Promise<Acquired | undefined> {
    return this.#join(value, options, false, async (acquired, isFirst, waitSignal) => {
      if (isFirst || (await this.#predecessor(acquired.entry, waitSignal)) === undefined) return requireAlive(acquired);
      await acquired.leave();
      return undefined;
    });
  }

  /**
   * Joins the queue. A lease created for the wait can expire if the cluster is unreachable or this process is paused.
   * That is harmless while nothing is held, so the wait restarts at the back of the queue.
   */
  async #join<Result>(value: string, options: LockOptions, waits: boolean, onJoin: OnJoin<Result>): Promise<Result> {
    checkLockOptions(options);
    const { ttlSeconds = defaultTtlSeconds, lease: shared } = options;
    const signal = signalOf(options);
    signal?.throwIfAborted();
    if (shared !== undefined) return this.#enqueue({ value, lease: shared, ownsLease: false, signal }, onJoin);
    const grant = () => this.#keys.lease(ttlSeconds, { signal });
    let lease = await (waits ? retry(grant, signal) : grant());
    for (;;) {
      try {
        return await this.#enqueue({ value, lease, ownsLease: true, signal }, onJoin);
      } catch (cause) {
        const reason: unknown = lease.signal.reason;
        if (signal?.aborted || !(reason instanceof LeaseEndedError) || reason.reason !== 'lost') throw cause;
        this.#lostLeases.add(lease.id);
        lease = await retry(grant, signal);
      }
    }
  }

  async #enqueue<Result>({ value, lease, ownsLease, signal }: Attempt, onJoin: OnJoin<Result>): Promise<Result> {
    const key = this.#key ?? `${this.#name}/${BigInt.asUintN(64, lease.id).toString(16)}`;
    const ticket = new Ticket(this.#keys, { queue: this.#name, key, lease, ownsLease });
    const leave = (options?: CallOptions) => ticket.leave(options);
    const waitSignal = anySignal(lease.signal, signal);
    try {
      const { entry, isFirst } = await ticket.enqueue(() => this.#put(key, value, lease), waitSignal);
      return await onJoin({ entry, wasFirst: isFirst, leave }, isFirst, waitSignal);
    } catch (cause) {
      explainTimeout(cause, this.#keys.lastError);
      const hadEnded = !lease.isAlive;
      // If leaving fails, the key expires with its lease.
      if (this.#leaveMs === undefined || !signal?.aborted) leave().catch(() => {});
      else await retry((signal) => leave({ signal }), { timeoutMs: this.#leaveMs }).catch(() => {});
      throw hadEnded && !signal?.aborted ? this.#entryLostError(lease.signal.reason) : cause;
    }
  }

  #entryLostError(cause: LeaseEndedError): Error {
    return new LockEndedError('lost', `lost its position in the queue for '${this.#name}': ${cause.message}`, {
      cause,
    });
  }

  /** Joins the queue at its end. */
  async #put(key: string, value: string, lease: Lease): Promise<Enqueued> {
    const keys = this.#keys;
    const ref = keys.at(key);
    const put = ref.put(value, { lease });
    const oldest = keys.at({ prefix: this.#queue.prefix }).list({ sortBy: 'createRevision', limit: 1 });
    const done = await keys.txn().if(ref.version.equals(0)).then(put, oldest).else(ref.get(), oldest).commit();
    // An existing key usually comes from an attempt whose response was lost. Another put would change its `modRevision`,
    // by which Go programs sort some queues.
    const existing = done.succeeded ? undefined : done.results[0];
    const isStale = existing !== undefined && this.#lostLeases.has(existing.lease);
    if (existing !== undefined && (isStale || existing.text() !== value)) {
      // The condition stops a delayed duplicate of this request from overwriting a value that was proclaimed since.
      await keys
        .txn()
        .if(ref.modRevision.equals(existing.modRevision))
        .then(isStale ? ref.delete() : put)
        .commit();
      if (isStale) return this.#put(key, value, lease);
    }
    const revision = existing?.createRevision ?? done.revision;
    const [first] = done.results[1].pairs;
    const isFirst = first === undefined || first.createRevision >= revision;
    return { entry: new WaitQueueEntry(keys, key, lease, revision), isFirst };
  }

  /** Resolves when all earlier waiters have left. Rejects if the entry is lost first. */
  async #untilFirst(entry: WaitQueueEntry, signal: AbortSignal): Promise<void> {
    for (;;) {
      const predecessor = await this.#predecessor(entry, signal);
      if (predecessor === undefined) return;
      await untilDeleted(this.#keys, predecessor, signal);
    }
  }

  /** Returns the entry immediately ahead of this one, or undefined if there is none. */
  async #predecessor(entry: WaitQueueEntry, signal: AbortSignal): Promise<SeenKey | undefined> {
    const newest = { sortBy: 'createRevision', order: 'descending', limit: 1 } as const;
    const earlier = { maxCreateRevision: entry.revision - 1 };
    const older = this.#keys.at({ prefix: this.#queue.prefix }).list({ ...newest, ...earlier });
    const txn = this.#keys.txn().if(entry.exists).then(older);
    const { succeeded, results, revision } = await retry(() => txn.commit({ signal }), signal);
    if (!succeeded) throw new LockEndedError('lost', `'${entry.key}' was deleted`);
    let [predecessor] = results[0].pairs;
    if (predecessor !== undefined && !isEntry(predecessor, this.#queue)) {
      const find = () => findEntry(this.#keys, this.#queue, 'newest', { ...earlier, signal });
      predecessor = await retry(find, signal);
    }
    return predecessor && { key: predecessor.keyBytes, createRevision: predecessor.createRevision, revision };
  }
}

/** Throws if the lease has expired, which can happen if this process was paused after the response arrived. */
function requireAlive(acquired: Acquired): Acquired {
  acquired.entry.lease.signal.throwIfAborted();
  return acquired;
}
