/**
 * A line of keys, in which the older ones come first: the common ground of locks, elections and other recipes.
 *
 * Each waits for the key before its own, so the end of one wakes only the next. By default, keys, order and conditions
 * are those of the package `concurrency` of etcd's Go client, so programs of both kinds stand in the same line.
 */
import { anyOf } from '../../base/any-of.js';
import type { CallOptions } from '../caller.js';
import { type Lease, LeaseEndedError } from '../lease/lease.js';
import { checkLockOptions } from '../mistyped-options.js';
import type { Namespace } from '../namespace.js';
import { retry } from '../retry.js';
import { explainTimeout, type Limits, signalOf } from '../time-limit.js';
import { type SeenKey, untilDeleted } from '../watch/until-changed.js';
import { isEntry, leasedKey, type QueueKeys, queueKeysOf } from './leased.js';
import { LockEndedError } from './lock-ended-error.js';
import { type Taken, Ticket } from './ticket.js';
import { WaitQueueEntry } from './wait-queue-entry.js';

export interface LockOptions extends Limits {
  /**
   * How long the place is kept if this process dies. Default: 15 seconds. A process that stops for longer, for example
   * because the machine sleeps, loses its place too.
   */
  readonly ttlSeconds?: number | undefined;
  /** Uses this lease instead of a new one. If it ends, so does the wait, with `LockEndedError`. */
  readonly lease?: Lease | undefined;
}

/** Where one stands in a line, and behind whom. */
export interface WaitOptions {
  /** The key of the place. Default: one for each lease. */
  readonly key?: string;
  /** Older keys with this prefix come first. Default: the name of the queue and a slash. */
  readonly prefix?: string;
  /**
   * Which keys with the prefix belong to this queue. Default: all if `key` or `prefix` is given, and otherwise those
   * without a further slash, so that `jobs` does not wait for `jobs/42`.
   */
  readonly filter?: (key: string) => boolean;
  /** @deprecated Use `prefix`. */
  readonly rivals?: string;
}

/** A place that was reached. A lease that serves nothing else ends when it is left. */
export interface Acquired {
  readonly place: WaitQueueEntry;
  leave(options?: CallOptions): Promise<void>;
}

/** Resolves when it is the turn of a place. Rejects with the reason of the signal. */
export type WaitCondition = (place: WaitQueueEntry, signal: AbortSignal) => Promise<void>;

export const defaultTtlSeconds = 15;

type Joined<Result> = (won: Acquired, isFirst: boolean, ended: AbortSignal) => Promise<Result>;

/** One attempt to stand in a line. */
interface Attempt {
  readonly value: string;
  readonly lease: Lease;
  /** The lease serves nothing else. */
  readonly ownsLease: boolean;
  readonly signal: AbortSignal | undefined;
}

export class WaitQueue {
  readonly #keys: Namespace;
  readonly #name: string;
  readonly #key: string | undefined;
  readonly #queue: QueueKeys;

  constructor(keys: Namespace, name: string, { key, rivals, prefix = rivals, filter }: WaitOptions = {}) {
    this.#keys = keys;
    this.#name = name;
    this.#key = key;
    const usual = queueKeysOf(name);
    const isUsual = key === undefined && prefix === undefined;
    this.#queue = { prefix: prefix ?? usual.prefix, filter: filter ?? (isUsual ? usual.filter : () => true) };
  }

  /** Resolves when all that came earlier have left, or when `turn` does. Leaves nothing behind if that fails. */
  wait(value: string, options: LockOptions, turn?: WaitCondition): Promise<Acquired> {
    return this.#join(value, options, true, async (won, isFirst, ended) => {
      if (turn !== undefined) await turn(won.place, ended);
      else if (!isFirst) await this.#becomeFirst(won.place, ended);
      return alive(won);
    });
  }

  /** Resolves to undefined if somebody else is first. */
  takeIfFree(value: string, options: LockOptions): Promise<Acquired | undefined> {
    return this.#join(value, options, false, async (won, isFirst, ended) => {
      if (isFirst || (await this.#predecessor(won.place, ended)) === undefined) return alive(won);
      await won.leave();
      return undefined;
    });
  }

  /**
   * Joins the line with a lease. One of its own ends if the cluster cannot be reached, or this process is stopped, for
   * longer than the lease lives. As long as nothing is held, that does no harm, so the wait begins again at the end of the
   * line.
   */
  async #join<Result>(value: string, options: LockOptions, waits: boolean, joined: Joined<Result>): Promise<Result> {
    checkLockOptions(options);
    const { ttlSeconds = defaultTtlSeconds, lease: given } = options;
    const signal = signalOf(options);
    signal?.throwIfAborted();
    if (given !== undefined) return this.#stand({ value, lease: given, ownsLease: false, signal }, joined);
    const grant = () => this.#keys.lease(ttlSeconds, { signal });
    let lease = await (waits ? retry(grant, signal) : grant());
    for (;;) {
      try {
        return await this.#stand({ value, lease, ownsLease: true, signal }, joined);
      } catch (cause) {
        const { reason } = lease.signal;
        if (signal?.aborted || !(reason instanceof LeaseEndedError) || reason.how !== 'lost') throw cause;
        lease = await retry(grant, signal);
      }
    }
  }

  async #stand<Result>({ value, lease, ownsLease, signal }: Attempt, joined: Joined<Result>): Promise<Result> {
    const key = this.#key ?? `${this.#name}/${BigInt.asUintN(64, lease.id).toString(16)}`;
    const ticket = new Ticket(this.#keys, { line: this.#name, key, lease, ownsLease });
    const leave = (options?: CallOptions) => ticket.leave(options);
    const ended = anyOf(lease.signal, signal);
    try {
      const { place, isFirst } = await ticket.take(() => this.#put(key, value, lease), ended);
      return await joined({ place, leave }, isFirst, ended);
    } catch (cause) {
      explainTimeout(cause, this.#keys.lastError);
      const hadEnded = !lease.isAlive;
      // Nobody waits for this. If it fails, the key ends with the lease.
      leave().catch(() => {});
      throw hadEnded && !signal?.aborted ? this.#lostPlace(lease.signal.reason) : cause;
    }
  }

  #lostPlace(cause: LeaseEndedError): Error {
    return new LockEndedError('lost', `lost the place in the line for '${this.#name}': ${cause.message}`, { cause });
  }

  /** Joins the line at its end. */
  async #put(key: string, value: string, lease: Lease): Promise<Taken> {
    const keys = this.#keys;
    const spot = keys.at(key);
    const put = spot.put(value, { lease });
    const oldest = keys.at({ prefix: this.#queue.prefix }).list({ sortBy: 'createRevision', limit: 1 });
    // If the key exists, it is left from an attempt whose answer was lost. Another put would change its `modRevision`, by
    // which Go programs sort some lines.
    const putOther = keys.txn().if(spot.value.equals(value)).else(put);
    const txn = keys.txn().if(spot.version.equals(0)).then(put, oldest).else(putOther, oldest, spot.get());
    const done = await txn.commit();
    const revision = done.succeeded ? done.revision : (done.results[2]?.createRevision ?? 0);
    const [first] = done.results[1].pairs;
    // Without a rival, nobody can be earlier.
    const isFirst = first === undefined || first.createRevision >= revision;
    return { place: new WaitQueueEntry(keys, key, lease, revision), isFirst };
  }

  /** Resolves when all that came earlier have left. Rejects if the place is lost before. */
  async #becomeFirst(place: WaitQueueEntry, signal: AbortSignal): Promise<void> {
    for (;;) {
      const before = await this.#predecessor(place, signal);
      if (before === undefined) return;
      await untilDeleted(this.#keys, before, signal);
    }
  }

  /** The newest of the older rivals, or undefined if there is none. */
  async #predecessor(place: WaitQueueEntry, signal: AbortSignal): Promise<SeenKey | undefined> {
    const newest = { sortBy: 'createRevision', order: 'descending', limit: 1 } as const;
    const earlier = { maxCreateRevision: place.revision - 1 };
    const older = this.#keys.at({ prefix: this.#queue.prefix }).list({ ...newest, ...earlier });
    const txn = this.#keys.txn().if(place.isKept).then(older);
    const { succeeded, results, revision } = await retry(() => txn.commit({ signal }), signal);
    if (!succeeded) throw new LockEndedError('lost', `'${place.key}' was deleted`);
    let [before] = results[0].pairs;
    if (before !== undefined && !isEntry(before, this.#queue)) {
      const find = () => leasedKey(this.#keys, this.#queue, 'newest', { ...earlier, signal });
      before = await retry(find, signal);
    }
    return before && { key: before.keyBytes, createRevision: before.createRevision, revision };
  }
}

/** This process may have been stopped since the cluster has answered. */
function alive(won: Acquired): Acquired {
  won.place.lease.signal.throwIfAborted();
  return won;
}
