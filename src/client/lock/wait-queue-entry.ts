/** One waiter's key in a wait queue. It is attached to the waiter's lease, and no other client modifies it. */
import type { CallOptions } from '../caller.js';
import type { Comparison } from '../kv/comparison.js';
import type { Lease } from '../lease/lease.js';
import type { Namespace } from '../namespace.js';
import type { Limits } from '../time-limit.js';
import { untilDeleted } from '../watch/until-changed.js';

/** One client's place in a `WaitQueue`: a key that is attached to a lease. */
export class WaitQueueEntry {
  readonly #keys: Namespace;
  readonly lease: Lease;
  readonly key: string;
  /** The revision at which the key was created. It is greater than that of every earlier entry. */
  readonly revision: number;

  constructor(keys: Namespace, key: string, lease: Lease, revision: number) {
    this.#keys = keys;
    this.lease = lease;
    this.key = key;
    this.revision = revision;
  }

  /** A transaction condition that succeeds only while the key exists. */
  get exists(): Comparison {
    return this.#keys.at(this.key).createRevision.equals(this.revision);
  }

  /** Resolves when the key is deleted. Rejects with the signal's reason on abort. */
  untilDeleted(limits?: AbortSignal | Limits): Promise<void> {
    const { key, revision } = this;
    return untilDeleted(this.#keys, { key, createRevision: revision, revision }, limits);
  }

  /**
   * Leaves the queue by deleting the key. If the key was already deleted, and another entry has since created a key of
   * the same name, that new key is kept.
   */
  async leave(options?: CallOptions): Promise<void> {
    await this.#keys.txn().if(this.exists).then(this.#keys.at(this.key).delete()).commit(options);
  }
}
