/**
 * Checks all keys of a lease, such as whether a user may write them. Each put with a lease and each keep-alive needs
 * that. Results are remembered, so that only the keys attached since the last time are checked. Otherwise attaching n
 * keys would take n² steps.
 *
 * What is remembered never changes a result, so it is not replicated state.
 */

import type { Bytes } from '../base/bytes.js';
import type { Budget, Work } from '../base/work.js';
import { workSizes } from '../base/work-sizes.js';
import type { AttachedKeys } from './attached-keys.js';

export interface KeyCheck<Refusal> {
  /** Checks with the same name and revision refuse the same keys, unless one of them refuses every key. */
  readonly name: string;
  readonly revision: number;
  refusal(key: Bytes): Refusal | undefined;
}

interface Progress {
  /** All keys that were attached up to this serial have passed. */
  passed: number;
  /** The entry of the key that was refused last, or -1. */
  refused: number;
}

const rememberedMax = 100_000;

export class KeyChecks {
  readonly #keys: AttachedKeys;
  /** By the name of the check, then by lease. Serials only grow, so this stays true when a lease's slot is reused. */
  readonly #progress = new Map<string, Map<number, Progress>>();
  #remembered = 0;
  #revision = 0;

  constructor(keys: AttachedKeys) {
    this.#keys = keys;
  }

  /** Returns the refusal of one of the lease's keys, or undefined if all pass. The lease may change between turns. */
  *run<Refusal>(lease: number, check: KeyCheck<Refusal>, budget: Budget): Work<Refusal | undefined> {
    const keys = this.#keys;
    const count = keys.countOf(lease);
    if (count === 0) return undefined;
    const progress = count > workSizes.recheckedLeaseKeys ? this.#progressOf(lease, check) : { passed: 0, refused: -1 };
    // One key is always checked, because this check may be one that refuses every key.
    const first = keys.leaseAt(progress.refused) === lease ? progress.refused : keys.newestOf(lease);
    let refusal = check.refusal(keys.keyAt(first));
    if (refusal !== undefined) {
      progress.refused = first;
      return refusal;
    }
    const isRefused = (key: Bytes) => {
      refusal = check.refusal(key);
      return refusal !== undefined;
    };
    const { serial } = keys;
    progress.refused = yield* keys.findAfter(lease, progress.passed, isRefused, budget);
    if (refusal === undefined) progress.passed = Math.max(progress.passed, serial);
    return refusal;
  }

  #progressOf(lease: number, { name, revision }: KeyCheck<unknown>): Progress {
    if (revision !== this.#revision || this.#remembered > rememberedMax) {
      this.#progress.clear();
      this.#remembered = 0;
      this.#revision = revision;
    }
    const byLease = this.#progress.get(name) ?? new Map<number, Progress>();
    const known = byLease.get(lease);
    if (known !== undefined) return known;
    const progress = { passed: 0, refused: -1 };
    this.#progress.set(name, byLease.set(lease, progress));
    this.#remembered++;
    return progress;
  }
}
