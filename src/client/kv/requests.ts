/** What reads and writes can be told, and the requests that come of it. */
import { noBytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import { checkOneOf } from '../../base/option-checks.js';
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  type RangeResponse,
} from '../../gen/api.js';
import { checkDeleteOptions, checkPutOptions, refusePrefixOption } from '../mistyped-options.js';
import type { Span } from './keys.js';
import type { Pair } from './pair.js';
import type { Space } from './space.js';

export interface ReadOptions {
  /** Reads the state as it was at this revision. Default: the latest. */
  readonly revision?: number | undefined;
  /**
   * Answers from whichever member is asked, without asking the others. That is faster and works without a leader, but
   * the answer may be old.
   */
  readonly serializable?: boolean | undefined;
}

export interface FilterOptions extends ReadOptions {
  /** Leaves out the values. */
  readonly keysOnly?: boolean | undefined;
  /** Only keys that were last put in this revision or a later one. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  /** Only keys that were created in this revision or a later one. */
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export interface ListOptions extends FilterOptions {
  /** The most pairs to return. Default: all. */
  readonly limit?: number | undefined;
  /** Default: `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  /** Default: `ascending`. */
  readonly order?: 'ascending' | 'descending' | undefined;
}

/** The answer to a question for several keys. */
export interface Listing<Value> {
  readonly pairs: readonly Pair<Value>[];
  /** The number of keys in the range, however many `limit` lets through. */
  readonly count: number;
  /** `limit` has left out some pairs. */
  readonly more: boolean;
  /** The revision of the store when it answered. A watch from the next one misses nothing. */
  readonly revision: number;
}

export interface PutOptions {
  /** Deletes the key when this lease ends: a `Lease`, or the id of one. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** Returns the pair that the put replaces. */
  readonly previous?: boolean | undefined;
  /** Keeps the present value, and changes only the lease. The value that is given is not sent: `attach` needs none. */
  readonly ignoreValue?: boolean | undefined;
  /** Keeps the present lease, and changes only the value. Without it, a put without `lease` ends the attachment. */
  readonly ignoreLease?: boolean | undefined;
}

export interface TtlOptions {
  /**
   * Deletes the key after this time. The key gets a lease of its own, which nobody renews. It cannot be combined with
   * `lease` or `ignoreLease`.
   */
  readonly ttlSeconds?: number | undefined;
}

export type AttachOptions = Pick<PutOptions, 'previous'>;

export interface PutResult<Value> {
  /** The revision that the put has made. */
  readonly revision: number;
  /** The replaced pair, if `previous` asked for it and there was one. */
  readonly previous: Pair<Value> | undefined;
}

export interface DeleteOptions {
  /** Returns the deleted pairs. */
  readonly previous?: boolean | undefined;
}

export interface DeleteResult<Value> {
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The revision of the store after the deletion. If nothing was deleted, it is not a new one. */
  readonly revision: number;
  /** The deleted pairs, if `previous` asked for them. */
  readonly previous: readonly Pair<Value>[];
}

const sortTargets = {
  key: RangeRequestSortTarget.KEY,
  version: RangeRequestSortTarget.VERSION,
  createRevision: RangeRequestSortTarget.CREATE,
  modRevision: RangeRequestSortTarget.MOD,
  value: RangeRequestSortTarget.VALUE,
} as const;

/** JavaScript has other numbers, too, and etcd takes them for something else. */
export function revisionOf(revision: number | undefined): number | undefined {
  if (revision === undefined || (Number.isSafeInteger(revision) && revision >= 0)) return revision;
  throw new TypeError(`a revision must be a whole number, not ${revision}`);
}

/** `Infinity` is how JavaScript says that there is no limit. */
const unlessInfinite = (max: number | undefined) => (max === Number.POSITIVE_INFINITY ? undefined : max);

export function rangeRequest({ key, rangeEnd }: Span, options: ListOptions): Init<RangeRequest> {
  const { sortBy = 'key', order = 'ascending' } = options;
  refusePrefixOption('a read', options);
  if (sortBy !== 'key') checkOneOf('sortBy', sortBy, Object.keys(sortTargets));
  if (order !== 'ascending') checkOneOf('order', order, ['ascending', 'descending']);
  // Keys are in ascending order anyway, and a request that does not ask for it is cheaper.
  const isSorted = sortBy !== 'key' || order === 'descending';
  const sortOrder = order === 'ascending' ? RangeRequestSortOrder.ASCEND : RangeRequestSortOrder.DESCEND;
  // All requests have the same properties in the same order, because that is several times faster.
  return {
    key,
    rangeEnd,
    sortOrder: isSorted ? sortOrder : undefined,
    sortTarget: isSorted ? sortTargets[sortBy] : undefined,
    limit: unlessInfinite(options.limit),
    revision: revisionOf(options.revision),
    serializable: options.serializable,
    keysOnly: options.keysOnly,
    minModRevision: options.minModRevision,
    maxModRevision: unlessInfinite(options.maxModRevision),
    minCreateRevision: options.minCreateRevision,
    maxCreateRevision: unlessInfinite(options.maxCreateRevision),
  };
}

export function listing<R>(space: Space<never, R>, response: RangeResponse, revision: number): Listing<R> {
  const { kvs, count, more } = response;
  return { pairs: kvs.map((stored) => space.pair(stored)), count, more, revision };
}

export function putRequest<W>(space: Space<W, unknown>, span: Span, value: W, options: PutOptions): Init<PutRequest> {
  checkPutOptions(options);
  const { lease, previous, ignoreValue, ignoreLease } = options;
  return {
    key: span.key,
    value: ignoreValue ? noBytes : space.codec.encode(value),
    lease: idOf(lease),
    prevKv: previous,
    ignoreValue,
    ignoreLease,
  };
}

const idOf = (lease: PutOptions['lease']): bigint | undefined => (typeof lease === 'object' ? lease.id : lease);

/** A put that keeps the value. */
export function attachRequest(
  { key }: Span,
  lease: PutOptions['lease'],
  { previous }: AttachOptions,
): Init<PutRequest> {
  return { key, lease: idOf(lease), prevKv: previous, ignoreValue: true };
}

export function putResult<R>(space: Space<never, R>, { prevKv }: PutResponse, revision: number): PutResult<R> {
  return { revision, previous: prevKv && space.pair(prevKv) };
}

export function deleteRequest(span: Span, options: DeleteOptions): Init<DeleteRangeRequest> {
  checkDeleteOptions(options);
  refusePrefixOption('delete', options);
  return { ...span, prevKv: options.previous };
}

export function deleteResult<R>(
  space: Space<never, R>,
  { deleted, prevKvs }: DeleteRangeResponse,
  revision: number,
): DeleteResult<R> {
  return { deleted, revision, previous: prevKvs.map((stored) => space.pair(stored)) };
}
