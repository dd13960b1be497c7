/**
 * Overwrites one key so that a write can be retried safely. Each write requires the key to be unchanged since this
 * writer last saw it, so a duplicate that arrives after a later write does nothing.
 */
import type { Comparison, Limits, Namespace } from '../client/index.js';

export class OrderedWrites {
  readonly #keys: Namespace;
  readonly #key: string;
  #modRevision = 0;
  #latest = { value: '', isStored: false };

  constructor(keys: Namespace, key: string) {
    this.#keys = keys;
    this.#key = key;
  }

  /** Writes `value`, or resolves to false if a condition fails. Concurrent calls all write the latest value. */
  async put(value: string, conditions: readonly Comparison[] = [], limits?: Limits): Promise<boolean> {
    const ref = this.#keys.at(this.#key);
    this.#latest = { value, isStored: false };
    for (let latest = this.#latest; !latest.isStored; latest = this.#latest) {
      const seen = this.#modRevision;
      const txn = this.#keys
        .txn()
        .if(ref.modRevision.equals(seen), ...conditions)
        .then(ref.put(latest.value))
        .else(ref.get());
      const done = await txn.commit(limits);
      this.#modRevision = done.succeeded ? done.revision : (done.results[0]?.modRevision ?? 0);
      latest.isStored ||= done.succeeded;
      if (latest.isStored || this.#modRevision === seen) return latest.isStored;
    }
    return true;
  }
}
