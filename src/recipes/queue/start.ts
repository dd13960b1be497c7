/** Queues that hold their items back until something has happened. */
import { type Namespace, retry } from '../../client/index.js';

/**
 * - `'told'`: somebody calls `start()`.
 * - `{ size }`: so many items are ready.
 * - `{ item }`: an item with this value is ready.
 */
export type StartCondition = 'told' | { readonly size: number } | { readonly item: string };

export class Start {
  readonly #keys: Namespace;
  readonly #name: string;
  /** Undefined when the queue has started. That does not change any more. */
  #condition: StartCondition | undefined;

  constructor(keys: Namespace, name: string, condition: StartCondition | undefined) {
    this.#keys = keys;
    this.#name = name;
    this.#condition = condition;
  }

  get #key(): string {
    return `${this.#name}/started`;
  }

  async has(signal: AbortSignal): Promise<boolean> {
    if (this.#condition === undefined) return true;
    const count = await retry(() => this.#keys.count(this.#key, { signal }), signal);
    if (count > 0) this.#condition = undefined;
    return count > 0;
  }

  async tell(signal?: AbortSignal): Promise<void> {
    await retry(() => this.#keys.put(this.#key, '', { signal }), signal);
  }

  /** Resolves when the queue has started. One worker waits here for all, and starts it if the condition holds. */
  async come(signal: AbortSignal): Promise<void> {
    while (!(await this.has(signal))) if (await this.#isReached(signal)) await this.tell(signal);
  }

  /** Resolves to true when the condition holds, or to false when somebody else has started the queue. */
  async #isReached(signal: AbortSignal): Promise<boolean> {
    const condition = this.#condition;
    const ready = `${this.#name}/ready/`;
    const size = typeof condition === 'object' && 'size' in condition ? condition.size : Number.POSITIVE_INFINITY;
    const last = typeof condition === 'object' && 'item' in condition ? condition.item : undefined;
    let found = 0;
    for await (const step of this.#keys.follow({ from: ready, to: `${this.#key}~` }, { signal })) {
      if (step.type === 'reset') found = 0;
      if (step.type !== 'put') continue;
      if (step.key === this.#key) return false;
      if (++found >= size || step.pair.text() === last) return true;
    }
    return false;
  }
}
