/** Finds the items of a queue by their ID or their state, and cancels those that wait. */
import { type CallOptions, EtcdError, type Operation, type Pair } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { numericRange, type Range } from '../names.js';
import { decodeRecord } from './attempt-record.js';
import { FailedItem } from './failed-item.js';
import { type ItemKeys, type ItemState, StoredItem } from './stored-item.js';
import type { WorkerContext } from './worker.js';

export type FoundItem<Value> = StoredItem<Value> | FailedItem<Value>;

/** The number of keys, without their values, that one request lists. */
const pageSize = 1_024;

export class Finder<Value> {
  readonly #context: WorkerContext<Value>;

  constructor(context: WorkerContext<Value>) {
    this.#context = context;
  }

  async get(id: string, options: CallOptions): Promise<FoundItem<Value> | undefined> {
    for (;;) {
      try {
        return await this.#getAtOneRevision(id, options);
      } catch (cause) {
        if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
      }
    }
  }

  /** Pins the revision, because an item that moves between two reads could be missed by both. */
  async #getAtOneRevision(id: string, options: CallOptions): Promise<FoundItem<Value> | undefined> {
    const { layout, ids } = this.#context;
    const { results, revision } = await this.#read([ids.get(id)], options);
    if (results[0] === undefined) return undefined;
    const addedKey = ids.itemKeyIn(results[0]);
    if (!layout.isOwn(addedKey)) return undefined;
    const item = layout.itemNameOf(addedKey);
    const places = new Set([addedKey, layout.ready(item), layout.taken(item), layout.failed(item)]);
    const { found, attempts } = await this.#readItem([...places], options, revision);
    // Only a release or a postponement moves an item to another key in `later`, and both leave a record.
    if (found !== undefined || attempts === undefined) return found;
    const { dueMs } = decodeRecord(attempts);
    const laterKey = dueMs === undefined ? await this.#searchLater(item, options, revision) : layout.later(dueMs, item);
    return laterKey === undefined ? undefined : (await this.#readItem([laterKey], options, revision)).found;
  }

  /** Finds an item that a worker of 0.9.0 has released, which does not record the due time. */
  async #searchLater(item: string, options: CallOptions, revision: number): Promise<string | undefined> {
    const { layout } = this.#context;
    for await (const key of this.#keysIn(numericRange(layout.later()), options, revision))
      if (layout.itemNameOf(key) === item) return key;
    return undefined;
  }

  /** Resolves to false if no item with this ID is ready or delayed. */
  async cancel(id: string, options: CallOptions): Promise<boolean> {
    const { keys, layout } = this.#context;
    for (;;) {
      const found = await this.get(id, options);
      if (found?.state !== 'ready' && found?.state !== 'delayed') return false;
      const [ref, item] = [keys.at(found.pair.key), layout.itemNameOf(found.pair.key)];
      const txn = keys
        .txn()
        .if(ref.modRevision.equals(found.pair.modRevision))
        .then(ref.delete(), ...layout.deleteRecords(item));
      // Do not retry after a lost response, because the ID may then belong to a newer item.
      if ((await markTimeoutAmbiguous(txn.commit(options))).succeeded) return true;
    }
  }

  /**
   * Lists the items in a state, by key. It pins no revision, so a slow caller is not interrupted by a compaction. Only
   * the items whose keys pass `filter` are read.
   */
  async *list<State extends ItemState>(
    state: State,
    options: CallOptions,
    filter: (key: string) => boolean = () => true,
  ): AsyncGenerator<FoundItem<Value> & { readonly state: State }, void, undefined> {
    for (const range of this.#rangesOf(state))
      for await (const key of this.#keysIn(range, options)) {
        const found = filter(key) ? (await this.#readItem([key], options)).found : undefined;
        if (found?.state === state) yield found as typeof found & { readonly state: State };
      }
  }

  #rangesOf(state: ItemState): Range[] {
    const { layout } = this.#context;
    const [later, firstNotDue] = [numericRange(layout.later()), layout.later(Date.now() + 1)];
    const taken = numericRange(layout.taken());
    return {
      // Due items and orphans move to `ready` only when a worker looks for its next item.
      ready: [taken, { ...later, to: firstNotDue }, numericRange(layout.ready())],
      delayed: [{ ...later, from: firstNotDue }],
      running: [taken],
      failed: [numericRange(layout.failed())],
    }[state];
  }

  async *#keysIn({ from: first, to }: Range, options: CallOptions, revision?: number): AsyncGenerator<string> {
    const { keys, layout } = this.#context;
    for (let from: string | Uint8Array = first; ;) {
      const list = keys.at({ from, to }).list({ limit: pageSize, keysOnly: true, revision });
      const [page] = (await this.#read([list], options)).results;
      yield* page?.pairs.map(({ key }) => key).filter(layout.isOwn) ?? [];
      const last: Pair | undefined = page?.pairs.at(-1);
      if (!page?.more || last === undefined) return;
      from = Buffer.concat([last.keyBytes, new Uint8Array(1)]);
    }
  }

  /** Reads the item that is at one of `places`, which all have the same item's name. */
  async #readItem(places: readonly string[], options: CallOptions, revision?: number) {
    const { keys, layout } = this.#context;
    const item = layout.itemNameOf(places[0] as string);
    const refs = [layout.attempts(item), keys.at(layout.worker(item)), ...places.map((key) => keys.at(key))];
    const reads = refs.map((ref) => ref.get({ revision }));
    const [attempts, claim, ...pairs] = (await this.#read(reads, options)).results;
    const pair = pairs.find((each) => each !== undefined);
    if (pair === undefined) return { found: undefined, attempts };
    const [isTaken, dueMs] = [pair.key === layout.taken(item), layout.dueMsOf(pair.key)];
    return { found: this.#itemOf({ pair, record: decodeRecord(attempts), claim, isTaken, dueMs }), attempts };
  }

  #itemOf(found: ItemKeys): FoundItem<Value> {
    const { layout, codec } = this.#context;
    if (found.pair.key.startsWith(layout.failed())) return new FailedItem(this.#context, found);
    if (found.claim !== undefined) return new StoredItem(codec, 'running', found);
    return new StoredItem(codec, (found.dueMs ?? 0) > Date.now() ? 'delayed' : 'ready', found);
  }

  /** Reads in a transaction, so that no option of the caller, such as `keysOnly`, changes the result. */
  #read<Result>(reads: readonly Operation<Result>[], options: CallOptions) {
    return this.#context.keys
      .txn()
      .then(...reads)
      .commit(options);
  }
}
