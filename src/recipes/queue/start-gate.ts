/** Holds back the items of a queue until its start condition is met. */
import { type Namespace, QuotaExceededError, retry } from '../../client/index.js';
import { retryOverQuota } from '../retry-over-quota.js';
import type { QueueLayout } from './layout.js';

/**
 * - `'manual'`: the queue starts when a client calls `start()`.
 * - `{ size }`: it starts when this many items are ready to be taken.
 * - `{ item }`: it starts when an item whose value is this text is ready to be taken. In a JSON queue, the text is the
 *   item's JSON.
 */
export type StartCondition = 'manual' | { readonly size: number } | { readonly item: string };

export class StartGate {
  readonly #keys: Namespace;
  readonly #prefix: string;
  readonly #key: string;
  readonly #layout: QueueLayout;
  readonly #condition: StartCondition | undefined;

  constructor(keys: Namespace, name: string, layout: QueueLayout, condition: StartCondition | undefined) {
    if (condition !== undefined && !isCondition(condition))
      throw new TypeError(`startsWhen must be 'manual', { size } or { item }, not ${JSON.stringify(condition)}`);
    this.#keys = keys;
    this.#prefix = `${name}/`;
    this.#key = `${name}/started`;
    this.#layout = layout;
    this.#condition = condition;
  }

  /** Whether the queue has started. Only a restore of the cluster can undo that. */
  async isOpen(signal: AbortSignal): Promise<boolean> {
    return this.#condition === undefined || (await retry(() => this.#keys.count(this.#key, { signal }), signal)) > 0;
  }

  async open(signal?: AbortSignal): Promise<void> {
    await retry(() => this.#keys.put(this.#key, '', { signal }), signal).catch(async (cause: unknown) => {
      if (!(cause instanceof QuotaExceededError)) throw cause;
      // A full queue must start in order to drain. Make the put conditional on a queue key, to use the quota margin.
      const first = { limit: 1, keysOnly: true, signal };
      const [own] = (await retry(() => this.#keys.list({ prefix: this.#prefix }, first), signal)).pairs;
      if (own === undefined) throw cause;
      const put = this.#keys.at(this.#key).put('');
      const txn = this.#keys.txn().if(this.#keys.at(own.keyBytes).version.greaterThan(0)).then(put);
      if (!(await retry(() => txn.commit({ signal }), signal)).succeeded) await this.open(signal);
    });
  }

  /** Waits for the queue to start. A worker that waits here starts the queue once the condition is met. */
  async waitUntilOpen(signal: AbortSignal): Promise<void> {
    while (!(await this.isOpen(signal)))
      if (await this.#awaitCondition(signal)) await retryOverQuota(() => this.open(signal), signal);
  }

  /** Resolves to true when the condition holds, or to false when somebody else has started the queue. */
  async #awaitCondition(signal: AbortSignal): Promise<boolean> {
    const condition = this.#condition;
    const size = typeof condition === 'object' && 'size' in condition ? condition.size : Number.POSITIVE_INFINITY;
    const last = typeof condition === 'object' && 'item' in condition ? condition.item : undefined;
    let found = 0;
    for await (const step of this.#keys.follow({ from: this.#layout.ready(), to: `${this.#key}~` }, { signal })) {
      if (step.type === 'reset') found = 0;
      if (step.type === 'delete' && this.#layout.isOwn(step.key)) found--;
      if (step.type !== 'put') continue;
      if (step.key === this.#key) return false;
      if (this.#layout.isOwn(step.key) && (++found >= size || step.pair.text() === last)) return true;
    }
    return false;
  }
}

function isCondition(condition: StartCondition): boolean {
  if (typeof condition !== 'object' || condition === null) return condition === 'manual';
  const names = Object.entries(condition).flatMap(([name, value]) => (value === undefined ? [] : name));
  return names.length === 1 && (names[0] === 'size' || names[0] === 'item');
}
