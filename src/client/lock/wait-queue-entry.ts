/** A key that stands for somebody: it ends with their lease, and nobody else changes it. */
import type { CallOptions } from '../caller.js';
import type { Comparison } from '../kv/comparison.js';
import type { Lease } from '../lease/lease.js';
import type { Namespace } from '../namespace.js';
import type { Limits } from '../time-limit.js';
import { untilDeleted } from '../watch/until-changed.js';

export class WaitQueueEntry {
  readonly #keys: Namespace;
  readonly lease: Lease;
  readonly key: string;
  /** The revision in which the key was created. It is greater than that of every earlier entry. */
  readonly revision: number;

  constructor(keys: Namespace, key: string, lease: Lease, revision: number) {
    this.#keys = keys;
    this.lease = lease;
    this.key = key;
    this.revision = revision;
  }

  /** Whether the key still exists, as a condition for transactions. */
  get exists(): Comparison {
    return this.#keys.at(this.key).createRevision.equals(this.revision);
  }

  /** Resolves when somebody has deleted the key. Rejects with the reason of the signal. */
  untilDeleted(limits?: AbortSignal | Limits): Promise<void> {
    const { key, revision } = this;
    return untilDeleted(this.#keys, { key, createRevision: revision, revision }, limits);
  }

  /** @deprecated Use `exists`. */
  get isKept(): Comparison {
    return this.exists;
  }

  /** @deprecated Use `untilDeleted`. */
  removed(signal: AbortSignal): Promise<void> {
    return this.untilDeleted(signal);
  }

  /** Deletes the key, if it is still ours. */
  async leave(options?: CallOptions): Promise<void> {
    await this.#keys.txn().if(this.exists).then(this.#keys.at(this.key).delete()).commit(options);
  }
}
