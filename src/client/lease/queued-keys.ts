/**
 * Tracks the keys that one lease has in the wait queues of locks and elections.
 *
 * Rule: a lease rejoins a queue only after its earlier keys there are deleted. Otherwise a late deletion could remove
 * the new key, or the old key could be mistaken for another waiter's.
 */
export class QueuedKeys {
  readonly #keys = new Set<string>();
  /** For each queue, a promise that resolves when its pending deletions have completed. */
  readonly #deletions = new Map<string, Promise<void>>();

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Reserves a key, and resolves once the lease's earlier keys in that queue are deleted. */
  async take(queue: string, key: string): Promise<void> {
    this.#keys.add(key);
    await this.#deletions.get(queue);
  }

  leave(queue: string, key: string, deletion: Promise<unknown>): void {
    this.#keys.delete(key);
    const all = Promise.allSettled([this.#deletions.get(queue), deletion]).then(() => {
      if (this.#deletions.get(queue) === all) this.#deletions.delete(queue);
    });
    this.#deletions.set(queue, all);
  }
}
