/** Who held a lock, or led an election, at each revision: the oldest key below its name, by the model's history. */
import type { NaiveStore } from '../../server/fixtures/naive-store.js';

/** From this revision on, the key holds the name. Undefined if nobody does. */
interface Tenure {
  readonly revision: number;
  readonly key: string | undefined;
}

export class LockQueue {
  readonly #store: NaiveStore;
  /** Oldest first. */
  readonly #queued = new Set<string>();
  readonly #firstCreated = new Map<string, number>();
  readonly #tenures: Tenure[] = [{ revision: 0, key: undefined }];
  #factsRead = 0;

  constructor(
    store: NaiveStore,
    readonly name: string,
  ) {
    this.#store = store;
  }

  get current(): Tenure {
    this.#follow();
    return this.#tenures.at(-1) as Tenure;
  }

  /** Whether the key has held the name at `revision` or later. Without a key: whether the name was free. */
  heldSince(key: string | undefined, revision: number): boolean {
    this.#follow();
    const from = this.#tenures.findLastIndex((tenure) => tenure.revision <= revision);
    return this.#tenures.slice(from).some((tenure) => tenure.key === key);
  }

  wasQueuedBy(key: string, revision: number): boolean {
    this.#follow();
    return (this.#firstCreated.get(key) ?? Number.POSITIVE_INFINITY) <= revision;
  }

  #follow(): void {
    const { history } = this.#store;
    for (const { key, value, main } of history.slice(this.#factsRead)) {
      if (!key.startsWith(`${this.name}/`)) continue;
      if (value === undefined) this.#queued.delete(key);
      else this.#queued.add(key);
      if (!this.#firstCreated.has(key)) this.#firstCreated.set(key, main);
      const [oldest] = this.#queued;
      if (oldest !== this.#tenures.at(-1)?.key) this.#tenures.push({ revision: main, key: oldest });
    }
    this.#factsRead = history.length;
  }
}
