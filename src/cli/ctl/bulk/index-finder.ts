/**
 * Finds the prefixes of keys that may be indexed collections. It only reads, and caches no index.
 *
 * A member is asked through `quorate.Indexes`. At any other endpoint, the finder looks for keys in the place of each
 * prefix's index, because a collection's prefix may end in any byte.
 *
 * Keys and prefixes are strings with one character per byte.
 */
import { type Bytes, compareBytes } from '../../../base/bytes.js';
import { errorText } from '../../../base/error-text.js';
import { indexInfix } from '../../../base/keys/index-keys.js';
import { endOfKey } from '../../../base/keys/range-ends.js';
import type { Init } from '../../../base/message-table.js';
import {
  bytesOfChars,
  type IndexState,
  placesOf,
  rangeUnder,
  readIndex,
  tokenKeyOf,
} from '../../../diagnosis/indexes.js';
import { keyChars } from '../../../diagnosis/locks.js';
import type { CoveringRequest, CoveringResponse, RangeRequest, RangeResponse } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { exceedsLimits, type SendTxn } from './txn-steps.js';

/** The calls that the finder and the guard make. Both reject with the server's error. */
export interface IndexCalls {
  readonly txn: SendTxn;
  readonly covering: (request: Init<CoveringRequest>) => Promise<CoveringResponse>;
}

/** `possible` means that the state of the index must be read, and `unreadable` that the user may not do that. */
export type Finding = 'indexed' | 'possible' | 'unreadable';
type Findings = Map<string, Finding>;

const readsPerTxnMax = 128;
const statePageKeysMax = 16;
const askedBytesMax = 32 << 10;
/** The keys that are listed between the ends of a batch, and under the start of one key. */
const [spanKeysMax, tailKeysMax] = [1024, 16];
/** etcd counts all keys of a range, whatever its limit, so a span with more is not worth listing. */
const countedKeysMax = 20_000;
const rememberedDenialsMax = 10_000;

export const isDenial = (cause: unknown): boolean => errorText(cause).includes('permission denied');

function sharedLength(a: string, b = ''): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

function prefixesOf(key: string, lengthMin = 1): string[] {
  return Array.from({ length: key.length - lengthMin + 1 }, (_, at) => key.slice(0, lengthMin + at));
}

export class IndexFinder {
  /** False once the endpoint has shown that it lacks the service. */
  #asksMember = true;
  readonly #calls: IndexCalls;
  readonly #prefixLengthMax: number;
  readonly #denied = new Set<string>();
  #mayRead: boolean | undefined;
  #listsSpans = true;

  constructor(calls: IndexCalls, prefixLengthMax: number) {
    this.#calls = calls;
    this.#prefixLengthMax = prefixLengthMax;
  }

  /** A prefix that is missing from the result had no index at some time during the call. */
  async find(keys: readonly Bytes[]): Promise<Findings> {
    try {
      if (this.#asksMember) return await this.#ask(keys);
    } catch (cause) {
      if ((cause as { readonly code?: unknown }).code !== grpcCode.unimplemented) throw cause;
      this.#asksMember = false;
    }
    return this.#search([...new Set(keys.map((key) => keyChars(key.subarray(0, this.#prefixLengthMax))))].sort());
  }

  /** Reads the indexes of all collections side by side. A collection is missing if the user may not read them. */
  async statesOf(collections: readonly string[]): Promise<Map<string, IndexState>> {
    const states = new Map<string, IndexState>();
    let open = collections.map((collection) => {
      const reading = readIndex(collection);
      return { collection, reading, step: reading.next() };
    });
    while (open.length > 0) {
      const pages = await this.read(open.map(({ step }) => ({ ...step.value, limit: statePageKeysMax })));
      open = open.filter((each, at) => {
        const page = pages[at];
        if (page === undefined) return false;
        for (let pair = page.kvs[0]; ;) {
          const asked = each.step;
          each.step = each.reading.next(pair);
          if (each.step.done) break;
          const { key } = each.step.value;
          // The page serves the next range too, unless that begins before the last one, or after a full page.
          pair = page.kvs.find((stored) => compareBytes(stored.key, key) >= 0);
          if (asked.done || compareBytes(key, asked.value.key) <= 0 || (pair === undefined && page.more)) return true;
        }
        states.set(each.collection, each.step.value);
        return false;
      });
    }
    return states;
  }

  /** Reads ranges, in as many transactions as it takes. A range that the user may not read gives undefined. */
  async read(ranges: readonly Init<RangeRequest>[]): Promise<(RangeResponse | undefined)[]> {
    if (ranges.length === 0) return [];
    try {
      if (ranges.length <= readsPerTxnMax) {
        const { responses } = await this.#calls.txn({ success: ranges.map((requestRange) => ({ requestRange })) });
        return responses.map(({ responseRange }) => responseRange);
      }
    } catch (cause) {
      if (ranges.length === 1 && isDenial(cause)) return [undefined];
      if (ranges.length === 1 || !(isDenial(cause) || exceedsLimits(cause))) throw cause;
    }
    const split = Math.min(readsPerTxnMax, ranges.length > readsPerTxnMax ? ranges.length : ranges.length >> 1);
    return [...(await this.read(ranges.slice(0, split))), ...(await this.read(ranges.slice(split)))];
  }

  async #ask(all: readonly Bytes[]): Promise<Findings> {
    const found: Findings = new Map();
    for (let done = 0; done < all.length;) {
      const keys: Bytes[] = [];
      let bytes = 0;
      for (const key of all.slice(done)) {
        if (bytes >= askedBytesMax) break;
        keys.push(key);
        bytes += key.length;
      }
      const { checked, indexed, uncertain } = await this.#calls.covering({ keys });
      if (checked < 1) throw new Error('the endpoint has checked no key for indexes');
      for (const prefix of uncertain) found.set(keyChars(prefix), 'possible');
      for (const prefix of indexed) found.set(keyChars(prefix), 'indexed');
      done += checked;
    }
    return new Map([...found].filter(([prefix]) => prefix.length <= this.#prefixLengthMax));
  }

  /**
   * Looking up every prefix would take dozens of reads for a key, so most are ruled out by listing keys. A sorted job
   * takes one transaction for a batch: its keys lie close together, and so do the places of their longer prefixes.
   */
  async #search(keys: readonly string[]): Promise<Findings> {
    const [first, last] = [keys[0], keys.at(-1)];
    const found: Findings = new Map();
    if (first === undefined || last === undefined) return found;
    const open = new Set(keys.flatMap((key, at) => prefixesOf(key, 1 + sharedLength(key, keys[at - 1]))));
    this.#mayRead ??= (await this.read([{ key: bytesOfChars(first), countOnly: true }]))[0] !== undefined;
    if (this.#denied.size > rememberedDenialsMax) this.#denied.clear();
    for (const prefix of open) {
      // For a user who may only write, each prefix costs requests that are denied, so only folders are tried.
      const isTried = this.#mayRead ? !prefix.endsWith('#') : /^.$|[/:]$/s.test(prefix);
      if (this.#denied.has(prefix)) found.set(prefix, 'unreadable');
      if (!isTried || found.has(prefix)) open.delete(prefix);
    }

    /** Settles the `probed` prefixes, and notes the places of open ones among the listed keys. Returns the lists. */
    const look = async (lists: readonly Init<RangeRequest>[], probed: readonly string[]) => {
      const pages = await this.read([
        ...probed.map((prefix) => ({ ...rangeUnder(tokenKeyOf(prefix)), countOnly: true })),
        ...lists.map((range) => ({ ...range, keysOnly: true })),
      ]);
      for (const [at, prefix] of probed.entries()) {
        open.delete(prefix);
        if (pages[at] === undefined) this.#denied.add(prefix);
        if (pages[at]?.count !== 0) found.set(prefix, pages[at] === undefined ? 'unreadable' : 'possible');
      }
      for (const { key } of pages.slice(probed.length).flatMap((page) => page?.kvs ?? []))
        for (const { collection } of placesOf(keyChars(key)))
          if (open.has(collection)) found.set(collection, 'possible');
      return pages.slice(probed.length);
    };

    if (this.#mayRead && this.#listsSpans && open.size > readsPerTxnMax) {
      const isOutside = (prefix: string) => {
        const place = prefix.slice(0, -1) + indexInfix + prefix.slice(-1);
        return place < first || place > last || last.startsWith(place);
      };
      const span = { key: bytesOfChars(first), rangeEnd: endOfKey(bytesOfChars(last)), limit: spanKeysMax };
      const [list] = await look([span], [...open].filter(isOutside));
      if (list?.more === false) open.clear();
      this.#listsSpans = list !== undefined && list.count <= countedKeysMax;
    }
    if (this.#mayRead && open.size > readsPerTxnMax) {
      // Soon after a key differs from the others of its batch, few stored keys begin as it does.
      const tails = keys
        .map((key, at) => ({
          key,
          length: 3 + Math.max(sharedLength(key, keys[at - 1]), sharedLength(key, keys[at + 1])),
        }))
        .filter(({ key, length }) => key.length > length + 1);
      const ranges = tails.map(({ key, length }) => rangeUnder(bytesOfChars(key.slice(0, length))));
      const lists = await look(
        ranges.map((range) => ({ ...range, limit: tailKeysMax })),
        [],
      );
      for (const [at, { key, length }] of tails.entries())
        if (lists[at]?.more === false) for (const prefix of prefixesOf(key, length + 1)) open.delete(prefix);
    }
    await look([], [...open]);
    return found;
  }
}
