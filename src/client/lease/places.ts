/**
 * The keys with which one lease stands in line for locks and elections.
 *
 * Rule: the lease joins a line only after its earlier keys have left it. Otherwise the cluster might apply a deletion
 * last, or the lease might count its own old key as a rival or a partner.
 */
export class Places {
  readonly #taken = new Set<string>();
  /** By line: resolves when all deletions so far were answered. */
  readonly #deletions = new Map<string, Promise<void>>();

  has(key: string): boolean {
    return this.#taken.has(key);
  }

  /** Resolves when the key may be put. */
  async take(line: string, key: string): Promise<void> {
    this.#taken.add(key);
    await this.#deletions.get(line);
  }

  leave(line: string, key: string, deletion: Promise<unknown>): void {
    this.#taken.delete(key);
    const all = Promise.allSettled([this.#deletions.get(line), deletion]).then(() => {
      if (this.#deletions.get(line) === all) this.#deletions.delete(line);
    });
    this.#deletions.set(line, all);
  }
}
