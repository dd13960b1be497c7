/**
 * The keys with which one lease stands in line for locks and elections.
 *
 * Rule: a key is put again only after its deletion was answered. Otherwise the cluster might apply the deletion last.
 */
export class Places {
  readonly #taken = new Set<string>();
  readonly #deletions = new Map<string, Promise<void>>();

  has(key: string): boolean {
    return this.#taken.has(key);
  }

  /** Resolves when the key may be put. */
  async take(key: string): Promise<void> {
    this.#taken.add(key);
    await this.#deletions.get(key)?.catch(() => {});
  }

  /** Settles like `deletion`. */
  async leave(key: string, deletion: Promise<void>): Promise<void> {
    this.#taken.delete(key);
    this.#deletions.set(key, deletion);
    try {
      await deletion;
    } finally {
      if (this.#deletions.get(key) === deletion) this.#deletions.delete(key);
    }
  }
}
