/**
 * The records that keep two items from having the same ID.
 *
 * `ids/~ID` holds the key under which the ID's latest item was added. The ID is in use while that item exists. The
 * record alone proves nothing, because a worker of 0.8.0 finishes an item without deleting it.
 */
import { type CallOptions, type Comparison, type Namespace, type Pair, retry } from '../../client/index.js';
import type { QueueLayout } from './layout.js';
import type { QueueMonitor } from './monitor.js';

/** As many keys as one transaction reads by default. */
const sweepBatchSize = 128;

export class IdRecords {
  readonly #keys: Namespace;
  readonly #prefix: string;
  readonly #layout: QueueLayout;

  constructor(keys: Namespace, name: string, layout: QueueLayout) {
    this.#keys = keys;
    this.#prefix = `${name}/`;
    this.#layout = layout;
  }

  /** Reads the record of an ID, if one is given, and the store's revision. */
  async read(id: string | undefined, options: CallOptions) {
    const { pairs, revision } = await this.#keys.list(id === undefined ? this.#prefix : this.#layout.id(id), options);
    return { record: id === undefined ? undefined : pairs[0], revision };
  }

  /** Returns conditions that hold if no item has the ID, and none has been added since `record` was read. */
  isFree(id: string, record: Pair | undefined): Comparison[] {
    return this.#isFree(this.#layout.id(id), record);
  }

  #isFree(key: string, record: Pair | undefined): Comparison[] {
    // The record may also have been deleted since, together with its item.
    const isNotNewer = this.#keys.at(key).modRevision.lessThan((record?.modRevision ?? 0) + 1);
    return [isNotNewer, ...(record === undefined ? [] : this.#layout.isAbsent(this.itemKeyIn(record)))];
  }

  /** Gives the ID to the item that is added under `itemKey`. */
  put(id: string, itemKey: string) {
    return this.#keys.at(this.#layout.id(id)).put(itemKey.slice(this.#prefix.length));
  }

  get(id: string) {
    return this.#keys.at(this.#layout.id(id)).get();
  }

  isFor(record: Pair | undefined, itemKey: string): boolean {
    return record !== undefined && this.itemKeyIn(record) === itemKey;
  }

  /** Returns the key under which the item of a record was added. */
  itemKeyIn(record: Pair): string {
    return this.#prefix + record.text();
  }

  /** Deletes the records whose items are gone, if the records outnumber the items. */
  async deleteStale(monitor: QueueMonitor, signal: AbortSignal): Promise<void> {
    const records = { prefix: this.#layout.id() };
    const { count, revision } = await this.#keys.list(records, { limit: 1, keysOnly: true, signal });
    if (count === 0) return;
    const { ready, delayed, running, failed } = await monitor.counts({ signal }, revision);
    if (count <= ready + delayed + running + failed) return;
    const batch: Pair[] = [];
    for await (const record of this.#keys.range(records, { signal })) {
      const isOwn = !record.key.includes('/', records.prefix.length) && this.#layout.isOwn(this.itemKeyIn(record));
      if (isOwn && batch.push(record) === sweepBatchSize) await this.#deleteStaleAmong(batch.splice(0), signal);
    }
    await this.#deleteStaleAmong(batch, signal);
  }

  async #deleteStaleAmong(records: readonly Pair[], signal: AbortSignal): Promise<void> {
    for (const record of await this.#withoutItems(records, signal)) {
      const txn = this.#keys
        .txn()
        .if(...this.#isFree(record.key, record))
        .then(this.#keys.at(record.key).delete());
      await retry(() => txn.commit({ signal }), signal);
    }
  }

  /** Returns the records whose items seem to be gone. Most items are at their first key, so that takes one read. */
  async #withoutItems(records: readonly Pair[], signal: AbortSignal): Promise<Pair[]> {
    const options = { keysOnly: true, signal };
    let rest = records.map((record) => ({ record, keys: this.#layout.keysOfItem(this.itemKeyIn(record)) }));
    for (;;) {
      const searched = rest.filter(({ keys }) => keys.length > 0);
      if (searched.length === 0) return rest.map(({ record }) => record);
      const next = searched.map(({ keys }) => keys.shift() as string);
      const { pairs } = await retry(() => this.#keys.getMany(next, options), signal);
      const found = new Set(searched.filter((_, at) => pairs[at] !== undefined));
      rest = rest.filter((each) => !found.has(each));
    }
  }
}
