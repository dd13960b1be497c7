/**
 * Adds items to a queue, by itself or as part of the caller's transaction.
 *
 * Each addition first reads the store's revision, which every earlier addition has raised. That orders the items
 * without a clock or a counter.
 */
import { type Comparison, EtcdError, type Namespace, type Operation, retry } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { dueAfter } from './delay.js';
import { addingItem, type Basis } from './derived-operations.js';
import type { IdRecords } from './ids.js';
import type { QueueLayout } from './layout.js';

/** Items that are added atomically. Only a single item can have an ID. */
export interface Addition {
  readonly values: readonly Uint8Array[];
  readonly priority: number;
  readonly dueMs: number | undefined;
  readonly id: string | undefined;
}

/** The most bytes that a transaction adds to an item, apart from keys: an error message, a claim and a user's name. */
const moveOverheadBytes = 1_536;
/** The most keys that a transaction names when it moves one item. */
const moveKeysMax = 8;
/** An item of up to this size is assumed to fit any cluster's request limit, so adding it costs no padding. */
const unpaddedBytesMax = 8_192;

export class Producer {
  readonly #keys: Namespace;
  readonly #layout: QueueLayout;
  readonly #ids: IdRecords;

  constructor(keys: Namespace, layout: QueueLayout, ids: IdRecords) {
    this.#keys = keys;
    this.#layout = layout;
    this.#ids = ids;
  }

  /** Resolves to false if the ID is in use. */
  async add(addition: Addition, signal: AbortSignal | undefined, onRateLimit?: () => void): Promise<boolean> {
    const report = (cause: unknown): never => {
      if (cause instanceof EtcdError && cause.is('rateExceeded')) onRateLimit?.();
      throw cause;
    };
    const read = await retry(() => this.#ids.read(addition.id, { signal }).catch(report), signal);
    const { txn, key } = this.#transaction(addition, { ...read, firstIndex: 0 });
    const done = await markTimeoutAmbiguous(retry(() => txn.commit({ signal }).catch(report), signal));
    // An earlier attempt may have succeeded, and its response been lost.
    return done.succeeded || addition.id === undefined || this.#ids.isFor(done.results[0], key);
  }

  /** Returns an operation that adds a new item at each commit. Its result is false if the ID is in use. */
  operation(addition: Omit<Addition, 'dueMs'>, delayMs: number | undefined): Operation<boolean> {
    const { id } = addition;
    return addingItem(this.#keys, {
      idRecord: id === undefined ? undefined : this.#keys.at(this.#layout.id(id)),
      read: (options) => this.#ids.read(id, options),
      transaction: (basis) => {
        const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
        return this.#transaction({ ...addition, dueMs }, basis).txn;
      },
    });
  }

  #transaction({ values, priority, dueMs, id }: Addition, { revision, record, firstIndex, inheritsId }: Basis) {
    const [layout, ids] = [this.#layout, this.#ids];
    const items = values.map((value, i) => {
      const name = layout.newItemName(priority, revision, firstIndex + i, id);
      return { key: layout.unclaimed(name, dueMs), value };
    });
    const key = items[0]?.key as string;
    // A retry after a lost response must not add the items again, even if a worker has already taken them.
    const isNew = [...layout.isAbsent(key), ...(id === undefined || inheritsId ? [] : ids.isFree(id, record))];
    const puts = items.map((item) => this.#keys.at(item.key).put(item.value));
    const txn = this.#keys
      .txn()
      .if(...isNew, ...this.#padding(key, values))
      .then(...puts, ...(id === undefined ? [] : [ids.put(id, key)]))
      .else(...(id === undefined ? [] : [ids.get(id)]));
    return { txn, key };
  }

  /**
   * Returns a condition that always holds, and makes an addition at least as large as any later move of its items. The
   * cluster then rejects an item that no worker could take.
   */
  #padding(itemKey: string, values: readonly Uint8Array[]): Comparison[] {
    const longestKey = this.#layout.later(0, this.#layout.itemNameOf(itemKey));
    const paddingBytes = moveOverheadBytes + moveKeysMax * this.#keys.at(longestKey).id.length;
    if (values.every(({ length }) => length + paddingBytes <= unpaddedBytesMax)) return [];
    return [this.#keys.at(longestKey + '.'.repeat(paddingBytes)).version.equals(0)];
  }
}
