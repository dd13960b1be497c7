/** Reads and writes keys through `/v3/`, with the permissions of the user. */
import { mayBeRecord, mentionsIndex } from '../../src/base/keys/index-keys';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import type { KeyHistory } from '../../src/http/ui-api/views';
import { fetchJson, send } from '../api/api';
import { fromBase64, percentEncoded, toBase64 } from '../api/bytes';
import { errorMessage } from '../api/errors';
import type { Json } from '../api/gateway-json';
import { hasQuorum } from '../live/facts';
import { Pager } from './pager';

export interface Version {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
  /** The number of puts since the key was created, or 0 for a deletion. */
  readonly version: number;
  readonly lease: string;
}

export const isDeletion = ({ version }: Version): boolean => version === 0;

/** The gateway encodes 64-bit numbers as strings, and omits zero and empty fields. */
interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
  readonly version: string;
  readonly lease?: string;
}

export interface RangeAnswer {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
  readonly count?: string;
}

export const versionOf = (kv: KeyValue): Version => ({
  key: fromBase64(kv.key),
  value: fromBase64(kv.value ?? ''),
  revision: Number(kv.mod_revision),
  version: Number(kv.version),
  lease: kv.lease ?? '0',
});

/** Without a quorum, reads are serializable, and the dashboard warns that they may be stale. */
export const range = (request: object) => send('v3/kv/range', { ...request, serializable: !hasQuorum.peek() });

/** Reads a key at a revision, by default the latest. Returns undefined if it did not exist. */
export async function get(key: Uint8Array, revision = 0): Promise<Version | undefined> {
  const response = await range({ key: toBase64(key), revision: String(revision) });
  const { kvs }: RangeAnswer = await response.json();
  return kvs?.[0] && versionOf(kvs[0]);
}

/** Yields all keys with the prefix in pages, at one revision. If `revision` is 0, the first page fixes it. */
export async function* rangeOf(prefix: Uint8Array, revision: number): AsyncIterable<readonly Version[]> {
  let [key, at]: [Uint8Array, string] = [prefix.length === 0 ? Uint8Array.of(0) : prefix, String(revision)];
  const end = toBase64(rangeEndOfPrefix(prefix));
  const pager = new Pager();
  for (let isMore = true; isMore;) {
    const request = { key: toBase64(key), range_end: end, revision: at };
    const body = await pager.read((limit) => range({ ...request, limit: String(limit) }));
    const { header, kvs = [], more = false }: RangeAnswer = JSON.parse(body);
    const page = kvs.map(versionOf);
    yield page;
    const last = page.at(-1);
    if (at === '0') at = header?.revision ?? '0';
    isMore = more && last !== undefined;
    if (last !== undefined) key = Uint8Array.from([...last.key, 0]);
  }
}

export interface TxnAnswer {
  readonly header?: { readonly revision?: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RangeAnswer;
    readonly response_delete_range?: { readonly deleted?: string };
  }[];
}

/** Sends a transaction that changes a key or a prefix, and invalidates an index that it bypasses. */
export async function sendWrite(txn: Json, key: Uint8Array, value?: Uint8Array): Promise<TxnAnswer> {
  const mayBypassIndex = mentionsIndex(key) || (value !== undefined && mayBeRecord(value));
  return mayBypassIndex ? (await import('./guarded-txn')).sendGuarded(txn) : fetchJson('v3/kv/txn', txn);
}

export interface HistoryPage {
  readonly versions: readonly Version[];
  /** `all` means that no older versions are retained, and `more` that older ones can be loaded. */
  readonly end: 'all' | 'more';
}

/** The versions and deletions of a key up to a revision, newest first. */
export async function historyOf(key: Uint8Array, until: number, count: number): Promise<HistoryPage> {
  const versions: Version[] = [];
  try {
    const query = `key=${percentEncoded(key)}&revision=${until}&limit=${count}`;
    const { changes, compacted, next } = await fetchJson<KeyHistory>(`quorate/history?${query}`);
    for (const { revision, version } of changes) {
      const found = version === 0 ? undefined : await get(key, Math.max(revision, compacted));
      versions.push(found ?? { key, value: new Uint8Array(), revision, version: 0, lease: '0' });
    }
    return { versions, end: next === undefined ? 'all' : 'more' };
  } catch (cause) {
    if (errorMessage(cause).includes('compacted')) return { versions, end: 'all' };
    throw cause;
  }
}
