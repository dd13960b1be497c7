/**
 * Sends a tool's transactions so that no index is left trusted but wrong. `base/keys/index-keys.ts` has the protocol.
 *
 * The contract:
 * - A transaction that puts a JSON value into an indexed collection, or changes its entries, also deletes its token and
 *   marks. Nothing else is ever deleted, and `diagnosis/indexes.ts` says what proves that a collection is indexed.
 * - Without the permission for that, the guard refuses.
 * - It also refuses where it cannot know, unless the user has said that there is no index. That is so if a key has only
 *   the name of a mark, and if the endpoint does not tell about an index that the user may not read.
 * - A build may begin between the look-up and the transaction. The transaction therefore compares the tokens of its
 *   keys' folders. It cannot compare those of all prefixes, so the look-up is repeated afterwards.
 *
 * Deleting a record needs none of this, because a look-up verifies each entry against its record.
 */
import { type Bytes, equalBytes } from '../../../base/bytes.js';
import { mayBeRecord } from '../../../base/keys/index-keys.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import {
  bytesOfChars,
  collectionBytesMax,
  placesOf,
  rangeUnder,
  rolesOf,
  tokenKeyOf,
} from '../../../diagnosis/indexes.js';
import { keyChars } from '../../../diagnosis/locks.js';
import {
  CompareCompareTarget,
  kvService,
  type PutRequest,
  type TxnRequest,
  type TxnResponse,
} from '../../../gen/api.js';
import { type Finding, type IndexCalls, IndexFinder, isDenial } from './index-finder.js';
import { exceedsLimits, type SendTxn } from './txn-steps.js';

/** A put, or without `put` a deletion. A put without a value keeps the stored one. */
export interface KeyChange {
  readonly key: Bytes;
  readonly put?: { readonly value?: Bytes | undefined } | undefined;
}

export interface Refusal {
  readonly reason: /** The collection is indexed, and the user may not read and write its index keys. */
    | 'denied'
    /** The same, but its records have just been written, because the build began after the look-up. */
    | 'overtaken'
    /** The user may not read whether it is indexed. */
    | 'unreadable'
    /** `key` may be a mark of the collection, or some other program's key. */
    | 'mark';
  readonly collection: Bytes;
  /** The mark, or otherwise the prefix of the collection's index keys. */
  readonly key: Bytes;
}

export interface GuardOptions {
  /** Returns the error that the guard throws. */
  readonly errorOf: (refusal: Refusal) => Error;
  /** Returns the error for a failure after a write, where the calls do not reject with an `EtcdError`. */
  readonly lateErrorOf?: (cause: unknown) => Error;
  readonly assumesNoIndex?: boolean | undefined;
  /** Collections with a longer prefix are ignored. */
  readonly prefixBytesMax?: number | undefined;
}

interface Shortcuts {
  /** Collections to leave out. */
  readonly skipped?: ReadonlySet<string>;
  /** Replaces the look-up. */
  readonly known?: ReadonlyMap<string, Finding> | undefined;
}

interface Watched {
  readonly collection: string;
  readonly tokenRevision: number;
  /** The keys to delete. */
  readonly keys: readonly Bytes[];
}

const comparesMax = 128;
const watchedFoldersMax = 16;
const checkBatchSize = 128;
/** How many stored values show whether a prefix has records. */
const sampledValuesMax = 8;

export class IndexGuard {
  readonly #send: SendTxn;
  readonly #finder: IndexFinder;
  readonly #options: GuardOptions;
  readonly #prefixBytesMax: number;
  /** The indexed collections that the job has met. The user may invalidate them. */
  readonly #indexed = new Set<string>();
  /** The keys with the name of a mark that the job puts, by collection. */
  readonly #markNames = new Map<string, Bytes>();
  /** The mod revisions of other programs' keys that have the name of a token. */
  readonly #foreignRevisions = new Map<string, number>();
  #mayWatchFolders = true;

  constructor(calls: IndexCalls, options: GuardOptions) {
    this.#send = calls.txn;
    this.#options = options;
    this.#prefixBytesMax = Math.min(options.prefixBytesMax ?? collectionBytesMax, collectionBytesMax);
    this.#finder = new IndexFinder(calls, this.#prefixBytesMax);
  }

  /** Sends a transaction whose writes are in `success`. Its response may have further results after those of `txn`. */
  readonly send: SendTxn = async (txn) => {
    const changes = changesIn(txn);
    const response = await this.#sendFor(changes, txn, 'denied');
    if (response.succeeded) await this.#invalidateAfter(changes);
    return response;
  };

  /** Returns a caller that guards its transactions and puts. It must lead to the same cluster as the guard's calls. */
  around(caller: Pick<Caller, 'call'>): Pick<Caller, 'call'> {
    const call: Caller['call'] = async (method, request, options) => {
      if (method.path === kvService.txn.path) return (await this.send(request as Init<TxnRequest>)) as never;
      if (method.path !== kvService.put.path) return caller.call(method, request, options);
      // This value fits no transaction. A build may begin between the requests, so invalidate on both sides of it.
      const changes = changesIn({ success: [{ requestPut: request as Init<PutRequest> }] });
      await this.#invalidate(changes, 'denied');
      const response = await caller.call(method, request, options);
      await this.#invalidateAfter(changes);
      return response;
    };
    return { call };
  }

  /** Returns the collections whose indexes a job would invalidate, or refuses as `send` would. It changes nothing. */
  async check(changes: AsyncIterable<KeyChange> | Iterable<KeyChange>): Promise<Bytes[]> {
    // The job itself will stop at a key that the user may not write, and report it.
    const add = (batch: readonly KeyChange[]) =>
      this.#indexesOf(batch, 'denied', { skipped: this.#indexed }).catch(
        (cause: unknown) => isDenial(cause) || Promise.reject(cause),
      );
    const batch: KeyChange[] = [];
    for await (const change of changes) if (batch.push(change) === checkBatchSize) await add(batch.splice(0));
    await add(batch);
    return [...this.#indexed].map(bytesOfChars);
  }

  async #invalidate(changes: readonly KeyChange[], denial: Refusal['reason']): Promise<void> {
    if ((await this.#indexesOf(changes, denial)).length > 0) await this.#sendFor(changes, {}, denial);
  }

  /** The changes are stored by now, so an error must not tell the tool that nothing was written. */
  #invalidateAfter(changes: readonly KeyChange[]): Promise<void> {
    return this.#invalidate(changes, 'overtaken').catch((cause: unknown) => {
      if (cause instanceof EtcdError) throw cause.here({ isOutcomeUnknown: true });
      throw this.#options.lateErrorOf?.(cause) ?? cause;
    });
  }

  async #sendFor(changes: readonly KeyChange[], txn: Init<TxnRequest>, denial: Refusal['reason']) {
    const { compare = [], failure = [] } = txn;
    const prefixes = this.#prefixesOf(recordKeysIn(changes));
    for (let known: Map<string, Finding> | undefined; ;) {
      const indexed = await this.#indexesOf(changes, denial, { known });
      const folders = this.#foldersOf(prefixes).filter(
        (each) => !indexed.some(({ collection }) => collection === each),
      );
      const optional = folders
        .filter((folder) => this.#mayWatchFolders || this.#indexed.has(folder))
        .slice(0, Math.max(0, Math.min(watchedFoldersMax, comparesMax - compare.length - indexed.length)))
        .map((collection) => ({ collection, tokenRevision: this.#foreignRevisions.get(collection) ?? 0, keys: [] }));
      let watched = [...indexed, ...optional];
      const response: TxnResponse = await this.#send(guardedTxn(txn, watched, changes)).catch((cause: unknown) => {
        if (optional.length === 0 || !(exceedsLimits(cause) || isDenial(cause))) throw cause;
        if (isDenial(cause)) this.#mayWatchFolders = false;
        watched = indexed;
        return this.#send(guardedTxn(txn, watched, changes));
      });
      const tokens = response.responses.slice(failure.length).map(({ responseRange }) => responseRange?.kvs[0]);
      if (
        response.succeeded ||
        watched.every(({ tokenRevision }, at) => tokenRevision === (tokens[at]?.modRevision ?? 0))
      )
        return response;
      // Only these can have changed the outcome. The next attempt reads which of them are indexes.
      known = new Map(
        watched
          .filter(({ keys }, at) => keys.length > 0 || tokens[at])
          .map(({ collection }) => [collection, 'possible']),
      );
      for (const [at, { collection }] of watched.entries())
        this.#foreignRevisions.set(collection, tokens[at]?.modRevision ?? 0);
    }
  }

  /** Returns the indexes that these changes would make wrong. */
  async #indexesOf(changes: readonly KeyChange[], denial: Refusal['reason'], { skipped, known }: Shortcuts = {}) {
    const { assumesNoIndex = false } = this.#options;
    const recordKeys = recordKeysIn(changes);
    const prefixes = this.#prefixesOf(recordKeys);
    if (!assumesNoIndex) await this.#requireNoNewMark(changes, prefixes);
    const findings = known ?? (await this.#finder.find(recordKeys));
    const touched = changes.flatMap(({ key, put }) =>
      placesOf(keyChars(key)).flatMap(({ collection, rest }) => (put && !/^$|\//.test(rest) ? [] : [collection])),
    );
    const indexed: Watched[] = [];
    // A refusal names the most likely collection: the deepest folder.
    const rank = (prefix: string) => prefix.length + (prefix.endsWith('/') ? collectionBytesMax : 0);
    const collections = [...new Set([...findings.keys(), ...touched])]
      .filter((collection) => collection.length <= this.#prefixBytesMax && !skipped?.has(collection))
      .sort((a, b) => rank(b) - rank(a));
    const states = await this.#finder.statesOf(collections.filter((each) => findings.get(each) !== 'unreadable'));
    for (const collection of collections) {
      const [finding, state] = [findings.get(collection), states.get(collection)];
      if (state?.kind === 'indexed') {
        if (!this.#indexed.has(collection) && !(await this.#mayDelete(state.keys)))
          throw this.#error(denial, collection);
        this.#indexed.add(collection);
        this.#foreignRevisions.delete(collection);
        indexed.push({ collection, ...state });
      } else if (state === undefined && finding === 'indexed') throw this.#error(denial, collection);
      else if (finding !== undefined && state?.kind !== 'none' && !assumesNoIndex)
        throw this.#error(state === undefined ? 'unreadable' : 'mark', collection, state?.keys[0]);
    }
    return indexed;
  }

  /** A client would trust a new key with the name of a mark, although no entries come with it. */
  async #requireNoNewMark(changes: readonly KeyChange[], recordPrefixes: readonly string[]): Promise<void> {
    const added = changes.flatMap(({ key, put }) =>
      (put?.value ? rolesOf({ key, value: put.value }) : [])
        .filter(({ kind, collection }) => kind === 'mark' && collection.length <= this.#prefixBytesMax)
        .map(({ collection }) => ({ collection, key })),
    );
    const pages = await this.#finder.read(
      added.map(({ collection }) => ({ ...rangeUnder(bytesOfChars(collection)), limit: sampledValuesMax })),
    );
    for (const [at, { collection, key }] of added.entries()) {
      if (pages[at]?.kvs.some(({ value }) => mayBeRecord(value)) ?? true) throw this.#error('mark', collection, key);
      this.#markNames.set(collection, key);
    }
    for (const prefix of this.#markNames.size > 0 ? recordPrefixes : [])
      for (let length = 1; length <= prefix.length; length++) {
        const key = this.#markNames.get(prefix.slice(0, length));
        if (key !== undefined) throw this.#error('mark', prefix.slice(0, length), key);
      }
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

  #error(reason: Refusal['reason'], collection: string, key = tokenKeyOf(collection)): Error {
    return this.#options.errorOf({ reason, collection: bytesOfChars(collection), key });
  }

  /** The longest prefix of each key that may be a collection. */
  #prefixesOf(keys: readonly Bytes[]): string[] {
    return [...new Set(keys.map((key) => keyChars(key.subarray(0, this.#prefixBytesMax))))];
  }

  /** Where a build is likely to begin: in the collections that had an index, and then in the shortest folders. */
  #foldersOf(prefixes: readonly string[]): string[] {
    const known = [...this.#indexed].filter((collection) => prefixes.some((prefix) => prefix.startsWith(collection)));
    const folders = prefixes.flatMap((prefix) => [
      ...Array.from(prefix.matchAll(/[^a-z\d#]/gi), ({ index }) => prefix.slice(0, index + 1)),
      ...(prefix.length === this.#prefixBytesMax ? [prefix] : []),
    ]);
    return [...new Set([...known, ...[...new Set(folders)].sort((a, b) => a.length - b.length)])];
  }
}

const recordKeysIn = (changes: readonly KeyChange[]): Bytes[] =>
  changes.flatMap(({ key, put }) => (put && (put.value === undefined || mayBeRecord(put.value)) ? [key] : []));

function changesIn({ success = [] }: Init<TxnRequest>): KeyChange[] {
  return success.flatMap(({ requestPut: put, requestDeleteRange: deletion, requestTxn }): KeyChange[] => {
    if (put?.key) return [{ key: put.key, put: put.ignoreValue ? {} : { value: put.value ?? new Uint8Array() } }];
    return deletion?.key ? [{ key: deletion.key }] : requestTxn ? changesIn(requestTxn) : [];
  });
}

/** Adds the invalidation, on the condition that no token has changed. If one has, the response shows which. */
function guardedTxn(txn: Init<TxnRequest>, watched: readonly Watched[], own: readonly KeyChange[]): Init<TxnRequest> {
  if (watched.length === 0) return txn;
  const { compare = [], success = [], failure = [] } = txn;
  const tokens = watched.map(({ collection, tokenRevision }) => ({
    key: tokenKeyOf(collection),
    target: CompareCompareTarget.MOD,
    modRevision: tokenRevision,
  }));
  // A transaction may not put a key that it deletes.
  const deleted = watched
    .flatMap(({ keys }) => keys)
    .filter((key) => !own.some((each) => each.put && equalBytes(each.key, key)));
  return {
    compare: [...compare, ...tokens],
    success: [...success, ...deleted.map((key) => ({ requestDeleteRange: { key } }))],
    failure: [...failure, ...tokens.map(({ key }) => ({ requestRange: { key, keysOnly: true } }))],
  };
}
