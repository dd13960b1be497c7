/**
 * Runs a check, such as write permission, on all keys of a lease, as every leased put and keep-alive requires. Results
 * are cached, so that only the keys attached since the last time are checked. Otherwise attaching n keys would take n²
 * steps.
 *
 * The cache never changes a result, so it is not replicated state.
 */

import type { Bytes } from '../base/bytes.js';
import type { Budget, Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import type { AttachedKeys } from './attached-keys.js';

export interface KeyCheck<Failure> {
  /** The cache key. Checks with equal name and revision must agree on each key, except that one may reject all keys. */
  readonly name: string;
  readonly revision: number;
  checkKey(key: Bytes): Failure | undefined;
}

interface Progress {
  /** All keys that were attached up to this serial have passed. */
  passedSerial: number;
  /** The entry of the key that was rejected last, or -1. */
  failedEntry: number;
}

const cachedMax = 100_000;

export class KeyChecks {
  readonly #keys: AttachedKeys;
  /** The cache, by check name and lease slot. Entries stay valid when a slot is reused, because serials only grow. */
  readonly #progress = new Map<string, Map<number, Progress>>();
  #cachedCount = 0;
  #revision = 0;

  constructor(keys: AttachedKeys) {
    this.#keys = keys;
  }

  /** Returns the error for one of the lease's keys, or undefined if all pass. The lease may change between turns. */
  *run<Failure>(lease: number, check: KeyCheck<Failure>, budget: Budget): Work<Failure | undefined> {
    const keys = this.#keys;
    const count = keys.countOf(lease);
    if (count === 0) return undefined;
    const progress =
      count > workSizes.recheckedLeaseKeys ? this.#progressOf(lease, check) : { passedSerial: 0, failedEntry: -1 };
    // Always check one key, even on a cache hit, in case this check rejects all keys.
    const first = keys.leaseAt(progress.failedEntry) === lease ? progress.failedEntry : keys.newestOf(lease);
    let error = check.checkKey(keys.keyAt(first));
    if (error !== undefined) {
      progress.failedEntry = first;
      return error;
    }
    const isRejected = (key: Bytes) => {
      error = check.checkKey(key);
      return error !== undefined;
    };
    const { serial } = keys;
    progress.failedEntry = yield* keys.findAfter(lease, progress.passedSerial, isRejected, budget);
    if (error === undefined) progress.passedSerial = Math.max(progress.passedSerial, serial);
    return error;
  }

  #progressOf(lease: number, { name, revision }: KeyCheck<unknown>): Progress {
    if (revision !== this.#revision || this.#cachedCount > cachedMax) {
      this.#progress.clear();
      this.#cachedCount = 0;
      this.#revision = revision;
    }
    const byLease = this.#progress.get(name) ?? new Map<number, Progress>();
    const cached = byLease.get(lease);
    if (cached !== undefined) return cached;
    const progress = { passedSerial: 0, failedEntry: -1 };
    this.#progress.set(name, byLease.set(lease, progress));
    this.#cachedCount++;
    return progress;
  }
}
