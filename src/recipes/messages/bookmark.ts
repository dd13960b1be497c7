/** Stores the position of a durable subscription in the cluster. */
import { type Namespace, retry } from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { invalidKeyError } from '../error-context.js';
import { OrderedWrites } from '../ordered-writes.js';
import { retryOverQuota } from '../retry-over-quota.js';

export class Bookmark {
  readonly #keys: Namespace;
  readonly #key: string;
  readonly #writes: OrderedWrites;

  constructor(keys: Namespace, key: string) {
    this.#keys = keys;
    this.#key = key;
    this.#writes = new OrderedWrites(keys, key);
  }

  /** Returns the stored position, or undefined for a new subscription. */
  async read(signal: AbortSignal): Promise<number | undefined> {
    const pair = await retry(() => this.#keys.get(this.#key, { signal }), signal);
    if (pair !== undefined && !/^\d+$/.test(pair.text().trim())) throw invalidKeyError(this.#keys, pair, 'a revision');
    return pair && Number(pair.text());
  }

  /** Saves the position. After an abort it rejects, but still saves the position if the cluster responds. */
  async save(position: number, signal: AbortSignal): Promise<void> {
    const saved = retryOverQuota(() => this.#writes.put(String(position)), signal);
    await awaitCleanup(saved, signal);
    signal.throwIfAborted();
    await saved;
  }
}
