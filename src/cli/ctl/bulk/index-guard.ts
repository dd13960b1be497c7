/**
 * Sends a tool's transactions so that no index is left trusted but wrong. `base/keys/index-keys.ts` has the protocol.
 *
 * An index is wrong only if it lacks an entry, because a look-up verifies each entry against its record. So a
 * transaction invalidates an index if it puts a record, or deletes or replaces an index key. Deleting a record does not.
 */
import { type Bytes, equalBytes } from '../../../base/bytes.js';
import { mayBeRecord } from '../../../base/keys/index-keys.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller } from '../../../client/caller.js';
import { keyChars } from '../../../diagnosis/locks.js';
import {
  CompareCompareTarget,
  kvService,
  type PutRequest,
  type TxnRequest,
  type TxnResponse,
} from '../../../gen/api.js';
import {
  bytesOfChars,
  collectionsIndexedAt,
  IndexFinder,
  type IndexState,
  isDenial,
  rangeUnder,
  tokenKeyOf,
} from './index-finder.js';
import { exceedsLimits, type SendTxn } from './txn-steps.js';

/** A put, or without `put` a deletion. A put without a value keeps the stored one. */
export interface KeyChange {
  readonly key: Bytes;
  readonly put?: { readonly value?: Bytes | undefined } | undefined;
}

/** The prefixes of the collections that a job would write to. */
export interface IndexReport {
  /** Their indexes will be invalidated. */
  readonly indexed: readonly Bytes[];
  /** They have indexes that the user may not invalidate. */
  readonly denied: readonly Bytes[];
  /** They look like collections, and the user may not read the place of their indexes. */
  readonly unchecked: readonly Bytes[];
}

interface Watched {
  readonly collection: string;
  readonly state: IndexState;
}

/** The longest prefix of a collection that is looked for. The search takes the square of this in bytes. */
const collectionBytesMax = 512;
const comparesMax = 128;
const unindexedWatchedMax = 16;
const checkBatchSize = 128;
const uncheckedMax = 100;

export class IndexGuard {
  readonly #send: SendTxn;
  readonly #finder: IndexFinder;
  readonly #prefixBytesMax: number;

  /** Collections with a prefix longer than `prefixBytesMax` are ignored. */
  constructor(send: SendTxn, prefixBytesMax = collectionBytesMax) {
    this.#send = send;
    this.#finder = new IndexFinder(send, prefixBytesMax);
    this.#prefixBytesMax = prefixBytesMax;
  }

  /** Sends a transaction whose writes are in `success`. Its response may have further results after those of `txn`. */
  readonly send: SendTxn = (txn) => this.#sendFor(changesIn(txn), txn);

  /** Returns a caller that guards its transactions and puts. `send` must lead to the same cluster. */
  around(caller: Pick<Caller, 'call'>): Pick<Caller, 'call'> {
    const call: Caller['call'] = async (method, request, options) => {
      if (method.path === kvService.txn.path) return (await this.send(request as Init<TxnRequest>)) as never;
      if (method.path !== kvService.put.path) return caller.call(method, request, options);
      // This value fits no transaction. A build may begin between the requests, so invalidate on both sides of it.
      const changes = changesIn({ success: [{ requestPut: request as Init<PutRequest> }] });
      const invalidate = async () => (await this.#indexedBy(changes)).length > 0 && this.#sendFor(changes, {});
      await invalidate();
      const response = await caller.call(method, request, options);
      await invalidate();
      return response;
    };
    return { call };
  }

  /** Finds out what a job's writes would meet, and changes nothing. */
  async check(changes: AsyncIterable<KeyChange> | Iterable<KeyChange>): Promise<IndexReport> {
    const mayInvalidate = new Map<string, boolean>();
    const looksLikeCollection = new Map<string, boolean>();
    const add = async (batch: readonly KeyChange[]) => {
      for (const { collection, state } of await this.#indexedBy(batch))
        if (!mayInvalidate.has(collection) && (state.hasToken || state.marks.length > 0))
          mayInvalidate.set(collection, await this.#mayDelete(invalidatedKeys({ collection, state })));
      for (const change of batch) {
        const folder = folderOf(keyChars(change.key));
        if (change.put?.value === undefined || folder === '' || this.#finder.isChecked(folder)) continue;
        const [isRecord, isKnown] = [mayBeRecord(change.put.value), looksLikeCollection.has(folder)];
        if (!isRecord && isKnown) looksLikeCollection.set(folder, false);
        if (!isRecord || isKnown || !isObject(change.put.value) || looksLikeCollection.size >= uncheckedMax) continue;
        const others = batch.filter(({ key, put }) => put?.value && keyChars(key).startsWith(folder));
        const [stored] = await this.#finder.read([{ ...rangeUnder(bytesOfChars(folder)), limit: 8 }]);
        const values = [...others.map(({ put }) => put), ...(stored?.kvs ?? [])].flatMap((pair) => pair?.value ?? []);
        looksLikeCollection.set(folder, values.every(mayBeRecord));
      }
    };
    const batch: KeyChange[] = [];
    for await (const change of changes) if (batch.push(change) === checkBatchSize) await add(batch.splice(0));
    await add(batch);
    const where = (answers: ReadonlyMap<string, boolean>, wanted: boolean) =>
      [...answers].flatMap(([prefix, answer]) => (answer === wanted ? [bytesOfChars(prefix)] : []));
    return {
      indexed: where(mayInvalidate, true),
      denied: where(mayInvalidate, false),
      unchecked: where(looksLikeCollection, true),
    };
  }

  async #mayDelete(keys: readonly Bytes[]): Promise<boolean> {
    try {
      // Without comparisons, the failure branch never runs, but the server still authorizes it.
      for (const key of keys) await this.#send({ failure: [{ requestDeleteRange: { key } }] });
      return true;
    } catch (cause) {
      if (isDenial(cause)) return false;
      throw cause;
    }
  }

  async #sendFor(changes: readonly KeyChange[], txn: Init<TxnRequest>): Promise<TxnResponse> {
    const { compare = [], failure = [] } = txn;
    const recordKeys = recordKeysIn(changes);
    for (;;) {
      const indexed = await this.#indexedBy(changes, recordKeys);
      const room = Math.min(unindexedWatchedMax, comparesMax - compare.length - indexed.length);
      let watched = [...indexed, ...this.#unindexedBy(recordKeys, indexed).slice(0, Math.max(0, room))];
      const response = await this.#send(guardedTxn(txn, watched, changes)).catch((cause: unknown) => {
        if (watched.length === indexed.length || !exceedsLimits(cause)) throw cause;
        watched = indexed;
        return this.#send(guardedTxn(txn, watched, changes));
      });
      if (response.succeeded) {
        for (const { state } of indexed) if (state.hasToken) Object.assign(state, noToken);
        return response;
      }
      const tokens = response.responses.slice(failure.length).map(({ responseRange }) => responseRange?.kvs[0]);
      const outdated = watched.filter(({ state }, at) => state.tokenRevision !== (tokens[at]?.modRevision ?? 0));
      if (outdated.length === 0) return response;
      for (const { collection } of outdated) this.#finder.markStale(collection);
    }
  }

  async #indexedBy(changes: readonly KeyChange[], recordKeys = recordKeysIn(changes)): Promise<Watched[]> {
    const collections = new Set([
      ...(await this.#finder.collectionsOf(recordKeys)),
      ...changes.flatMap(({ key }) => collectionsIndexedAt(keyChars(key))),
    ]);
    const watched: Watched[] = [];
    for (const collection of collections) {
      const state = collection.length <= this.#prefixBytesMax ? await this.#finder.stateOf(collection) : undefined;
      if (state !== undefined) watched.push({ collection, state });
    }
    return watched;
  }

  /** The folders in which a first build may begin before the transaction arrives, from the shortest to the longest. */
  #unindexedBy(recordKeys: readonly string[], indexed: readonly Watched[]): Watched[] {
    const folders = new Set<string>();
    for (const key of recordKeys)
      for (const { index } of key.slice(0, this.#prefixBytesMax).matchAll(/[^a-z\d]/gi))
        folders.add(key.slice(0, index + 1));
    for (const { collection } of indexed) folders.delete(collection);
    return [...folders]
      .sort((a, b) => a.length - b.length)
      .filter((folder) => this.#finder.isChecked(folder))
      .map((collection) => ({ collection, state: { ...noToken, marks: [] } }));
  }
}

const noToken = { tokenRevision: 0, hasToken: false };

const isObject = (json: Bytes): boolean => /^\s*\{/.test(keyChars(json.subarray(0, 16)));

/** A key's prefix up to its last slash, or if it has none, up to its first other separator. */
const folderOf = (key: string): string => /^.*\/|^.*?[^a-z\d]/is.exec(key.slice(0, collectionBytesMax))?.[0] ?? '';

const recordKeysIn = (changes: readonly KeyChange[]): string[] =>
  changes.flatMap(({ key, put }) => (put && (put.value === undefined || mayBeRecord(put.value)) ? keyChars(key) : []));

function changesIn({ success = [] }: Init<TxnRequest>): KeyChange[] {
  return success.flatMap(({ requestPut: put, requestDeleteRange: deletion, requestTxn }): KeyChange[] => {
    if (put?.key) return [{ key: put.key, put: put.ignoreValue ? {} : { value: put.value ?? new Uint8Array() } }];
    return deletion?.key ? [{ key: deletion.key }] : requestTxn ? changesIn(requestTxn) : [];
  });
}

const invalidatedKeys = ({ collection, state }: Watched): Bytes[] => [
  ...(state.hasToken ? [tokenKeyOf(collection)] : []),
  ...state.marks,
];

/** Adds the invalidation, on the condition that no token has changed. If one has, the response shows which. */
function guardedTxn(txn: Init<TxnRequest>, watched: readonly Watched[], own: readonly KeyChange[]): Init<TxnRequest> {
  if (watched.length === 0) return txn;
  const { compare = [], success = [], failure = [] } = txn;
  const tokens = watched.map(({ collection, state }) => ({
    key: tokenKeyOf(collection),
    target: CompareCompareTarget.MOD,
    modRevision: state.tokenRevision,
  }));
  // A transaction may not put a key that it deletes.
  const deleted = watched
    .flatMap(invalidatedKeys)
    .filter((key) => !own.some((each) => each.put && equalBytes(each.key, key)));
  return {
    compare: [...compare, ...tokens],
    success: [...success, ...deleted.map((key) => ({ requestDeleteRange: { key } }))],
    failure: [...failure, ...tokens.map(({ key }) => ({ requestRange: { key, keysOnly: true } }))],
  };
}
