/** Computes from the model's history who held a lock or led an election: the oldest key under its name. */
import type { NaiveStore } from '../../server/fixtures/naive-store.js';

/** From `revision` on, `key` holds the lock. The key is undefined while the lock is free. */
interface Ownership {
  readonly revision: number;
  readonly key: string | undefined;
}

export class LockQueue {
  readonly #store: NaiveStore;
  /** Oldest first. */
  readonly #queued = new Set<string>();
  readonly #owners: Ownership[] = [{ revision: 0, key: undefined }];
  #historyOffset = 0;

  constructor(
    store: NaiveStore,
    readonly name: string,
  ) {
    this.#store = store;
  }

  get current(): Ownership {
    this.#catchUp();
    return this.#owners.at(-1) as Ownership;
  }

  /** Whether the key has held the lock at `revision` or later. Pass undefined to ask if it was free. */
  heldSince(key: string | undefined, revision: number): boolean {
    this.#catchUp();
    const from = this.#owners.findLastIndex((owner) => owner.revision <= revision);
    return this.#owners.slice(from).some((owner) => owner.key === key);
  }

  #catchUp(): void {
    const { history } = this.#store;
    for (const { key, value, main } of history.slice(this.#historyOffset)) {
      if (!key.startsWith(`${this.name}/`)) continue;
      if (value === undefined) this.#queued.delete(key);
      else this.#queued.add(key);
      const [oldest] = this.#queued;
      if (oldest !== this.#owners.at(-1)?.key) this.#owners.push({ revision: main, key: oldest });
    }
    this.#historyOffset = history.length;
  }
}
