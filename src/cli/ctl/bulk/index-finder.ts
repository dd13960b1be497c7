/**
 * Finds the indexed collections that keys belong to. It only reads.
 *
 * A collection's prefix may end in any byte, so each prefix of a key is a candidate, and looking them all up would take
 * dozens of reads for a key. The search therefore descends only until a prefix has few enough keys to list them, because
 * that list shows the indexes of all longer prefixes.
 *
 * Keys and prefixes are strings with one character per byte.
 */
import type { Bytes } from '../../../base/bytes.js';
import { errorText } from '../../../base/error-text.js';
import { indexInfix, indexPrefixOf, isIndexPair } from '../../../base/keys/index-keys.js';
import { endOfKey, rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import type { Init } from '../../../base/message-table.js';
import { keyChars } from '../../../diagnosis/locks.js';
import type { RangeRequest, RangeResponse } from '../../../gen/api.js';
import { exceedsLimits, type SendTxn } from './txn-steps.js';

export interface IndexState {
  /** The mod revision of the build token, or 0 if there is none. */
  tokenRevision: number;
  /** False if the token's key is missing, or holds a value of some other program. */
  hasToken: boolean;
  /** The keys of the marks, including those of indexes that have only entries so far. */
  readonly marks: readonly Bytes[];
}

const readsPerTxnMax = 128;
const listedKeysMax = 128;
const cachedPrefixesMax = 50_000;
const infixPattern = new RegExp(`${indexInfix}([^#])`, 'g');

export const bytesOfChars = (chars: string): Bytes => Uint8Array.from(chars, (char) => char.charCodeAt(0));
export const tokenKeyOf = (collection: string): Bytes => indexPrefixOf(bytesOfChars(collection));
export const isDenial = (cause: unknown): boolean => errorText(cause).includes('permission denied');
export const rangeUnder = (key: Bytes) => ({ key, rangeEnd: rangeEndOfPrefix(key) });

/** The collections among whose index keys `key` lies. */
export const collectionsIndexedAt = (key: string): string[] =>
  key.includes(indexInfix)
    ? [...key.matchAll(infixPattern)].map(({ index, 1: last }) => key.slice(0, index) + last)
    : [];

function sharedPrefixOf(keys: readonly string[]): string {
  let [shared = ''] = keys;
  for (const key of keys) {
    let length = 0;
    while (length < shared.length && shared[length] === key[length]) length++;
    shared = shared.slice(0, length);
  }
  return shared;
}

export class IndexFinder {
  readonly #send: SendTxn;
  readonly #prefixLengthMax: number;
  /** For each prefix that was looked up: whether the user may read its index keys. */
  readonly #probed = new Map<string, boolean>();
  /** For each prefix that was listed: whether the list was complete. */
  readonly #listed = new Map<string, boolean>();
  /** The prefixes that have keys in the place of an index. Their state is read when it is first needed. */
  readonly #found = new Map<string, IndexState | undefined>();

  constructor(send: SendTxn, prefixLengthMax: number) {
    this.#send = send;
    this.#prefixLengthMax = prefixLengthMax;
  }

  /** Returns the prefixes of these keys that have index keys, as far as the user may read those. */
  async collectionsOf(keys: readonly string[]): Promise<string[]> {
    if (this.#probed.size > cachedPrefixesMax) for (const cache of [this.#probed, this.#listed]) cache.clear();
    await this.#explore(keys);
    return [...this.#found.keys()].filter((prefix) => keys.some((key) => key.startsWith(prefix)));
  }

  /** Whether the search has seen the place of this prefix's index. */
  isChecked(prefix: string): boolean {
    if (this.#probed.get(prefix) === true) return true;
    for (let length = 1; length < prefix.length; length++) if (this.#listed.get(prefix.slice(0, length))) return true;
    return false;
  }

  /** Records that a collection's index keys have changed. */
  markStale(collection: string): void {
    this.#found.set(collection, undefined);
  }

  /** Undefined if the user may not read the collection's index keys. */
  async stateOf(collection: string): Promise<IndexState | undefined> {
    const state = this.#found.get(collection) ?? (await this.#readState(collection));
    if (state !== undefined) this.#found.set(collection, state);
    return state;
  }

  /** Reads ranges, in as many transactions as it takes. A range that the user may not read gives undefined. */
  async read(ranges: readonly Init<RangeRequest>[]): Promise<(RangeResponse | undefined)[]> {
    if (ranges.length === 0) return [];
    try {
      if (ranges.length <= readsPerTxnMax) {
        const { responses } = await this.#send({ success: ranges.map((requestRange) => ({ requestRange })) });
        return responses.map(({ responseRange }) => responseRange);
      }
    } catch (cause) {
      if (ranges.length === 1 && isDenial(cause)) return [undefined];
      if (ranges.length === 1 || !(isDenial(cause) || exceedsLimits(cause))) throw cause;
    }
    const half = ranges.length >> 1;
    return [...(await this.read(ranges.slice(0, half))), ...(await this.read(ranges.slice(half)))];
  }

  async #explore(keys: readonly string[]): Promise<void> {
    // The prefixes that all keys share are few, so they are looked up together, and only the longest is listed.
    const shared = sharedPrefixOf(keys).slice(0, this.#prefixLengthMax);
    const shorter = Array.from(shared.slice(1), (_, at) => shared.slice(0, at + 1));
    if (shorter.some((prefix) => this.#listed.get(prefix))) return void (await this.#probe(shorter));
    let mayRead: boolean | undefined;
    for (let [open, length] = [keys, shorter.length + 1]; open.length > 0; length++) {
      const prefixOf = (key: string) => key.slice(0, length);
      const wasDenied = await this.#probe([...shorter.splice(0), ...new Set(open.map(prefixOf))]);
      open = open.filter((key) => key.length > length && length < this.#prefixLengthMax);
      // For a user who may only write, every longer prefix would cost requests that are denied.
      if (wasDenied && open.length > 0) mayRead ??= await this.#mayReadAny(keys);
      if (mayRead === false) return;
      await this.#list([...new Set(open.map(prefixOf))].filter((prefix) => !this.#listed.has(prefix)));
      open = open.filter((key) => this.#listed.get(prefixOf(key)) !== true);
    }
  }

  async #mayReadAny(keys: readonly string[]): Promise<boolean> {
    const ends = [keys[0], keys.at(-1)].map((key = '') => ({ key: bytesOfChars(key), countOnly: true }));
    return (await this.read(ends)).some((response) => response !== undefined);
  }

  /** Returns true if a look-up was denied. */
  async #probe(wanted: readonly string[]): Promise<boolean> {
    const prefixes = wanted.filter((prefix) => !this.isChecked(prefix) && !this.#probed.has(prefix));
    const responses = await this.read(prefixes.map((each) => ({ ...rangeUnder(tokenKeyOf(each)), countOnly: true })));
    for (const [at, prefix] of prefixes.entries()) {
      this.#probed.set(prefix, responses[at] !== undefined);
      if ((responses[at]?.count ?? 0) > 0) this.#add(prefix);
    }
    return responses.includes(undefined);
  }

  async #list(prefixes: readonly string[]): Promise<void> {
    const responses = await this.read(
      prefixes.map((each) => ({ ...rangeUnder(bytesOfChars(each)), keysOnly: true, limit: listedKeysMax })),
    );
    for (const [at, prefix] of prefixes.entries()) {
      const { kvs = [], more = true } = responses[at] ?? {};
      this.#listed.set(prefix, !more);
      for (const { key } of more ? [] : kvs) for (const each of collectionsIndexedAt(keyChars(key))) this.#add(each);
    }
  }

  #add(collection: string): void {
    if (collection.length <= this.#prefixLengthMax && !this.#found.has(collection)) this.markStale(collection);
  }

  /** The token is read first, so a mark that is set during the later reads has changed it. */
  async #readState(collection: string): Promise<IndexState | undefined> {
    const range = rangeUnder(tokenKeyOf(collection));
    const base = keyChars(range.key);
    const [names, token] = [new Set<string>(), { tokenRevision: 0, hasToken: false }];
    for (let key: Bytes | undefined = range.key; key !== undefined;) {
      const [page] = await this.read([{ ...range, key, limit: 8 }]);
      if (page === undefined) return undefined;
      for (const pair of page.kvs) {
        const [name = '', ...entry] = keyChars(pair.key).slice(base.length).split('/');
        const isOwn = isIndexPair(pair);
        if (pair.key.length === base.length) Object.assign(token, { tokenRevision: pair.modRevision, hasToken: isOwn });
        else if (isOwn && name !== '') names.add(name);
        // Skip the other entries of an index. `0` is the character after the slash.
        key = entry.length > 0 ? bytesOfChars(`${base}${name}0`) : endOfKey(pair.key);
      }
      if (!page.more) key = undefined;
    }
    return { ...token, marks: [...names].map((name) => bytesOfChars(base + name)) };
  }
}
