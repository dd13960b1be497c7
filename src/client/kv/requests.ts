/** The options of reads and writes, and the requests that are built from them. */
import { inspect } from 'node:util';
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
import {
  checkAttachOptions,
  checkDeleteOptions,
  checkPutOptions,
  checkReadOptions,
  rejectPrefixOption,
} from '../mistyped-options.js';
import type { Replaced } from './codec.js';
import type { FilteredSpan, Span } from './keys.js';
import type { Pair } from './pair.js';
import type { Space } from './space.js';

/** Options for any read. */
export interface ReadOptions {
  /** Reads at this revision. Default: the latest. */
  readonly revision?: number | undefined;
  /**
   * Reads the local state of one member, without consulting the others. This is faster and works without a leader, but
   * the result may be stale.
   */
  readonly serializable?: boolean | undefined;
}

/** Options that narrow down what `range` and `list` return. */
export interface FilterOptions extends ReadOptions {
  /** Omits the values. */
  readonly keysOnly?: boolean | undefined;
  /** Returns only keys that were last modified at or after this revision. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  /** Returns only keys that were created at or after this revision. */
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** Options for `list`. */
export interface ListOptions extends FilterOptions {
  /** The maximum number of pairs to return. Default: all. */
  readonly limit?: number | undefined;
  /** Default: `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  /** Default: `ascending`. */
  readonly order?: 'ascending' | 'descending' | undefined;
}

/** The result of a range read. */
export interface Listing<Value> {
  readonly pairs: readonly Pair<Value>[];
  /** The total number of keys in the range, or of those that match the pattern, regardless of `limit` and the revision filters. */
  readonly count: number;
  /** Whether `limit` truncated the result. */
  readonly more: boolean;
  /**
   * The revision of the store at the time of the read. To see every change made after the read, start a watch at
   * `revision + 1`.
   */
  readonly revision: number;
}

/** Options for `put`. */
export interface PutOptions {
  /** Attaches the key to a `Lease` or a lease ID. The key is deleted when the lease ends. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** Also returns the previous pair. */
  readonly previous?: boolean | undefined;
  /**
   * Keeps the current value and changes only the lease. The value that you pass to `put` is ignored. The method
   * `attach` has the same effect, and needs no value.
   */
  readonly ignoreValue?: boolean | undefined;
  /**
   * Keeps the current lease and changes only the value. If you set neither this option nor `lease`, a put detaches the
   * key from its lease.
   */
  readonly ignoreLease?: boolean | undefined;
}

/** The option of a write that makes a key expire. */
export interface TtlOptions {
  /**
   * Makes the key expire after this many seconds. The client grants a new lease, and does not renew it. The puts of one
   * transaction that have the same TTL share that lease. A later write with `ttlSeconds` revokes it once it has no keys. This option cannot be combined with `lease` or `ignoreLease`.
   */
  readonly ttlSeconds?: number | undefined;
}

export type AttachOptions = Pick<PutOptions, 'previous'>;

/** The result of `put`, `attach` or `update`. */
export interface PutResult<Value> {
  /** The revision of the put. */
  readonly revision: number;
  /** The overwritten pair, if you passed the option `previous` and the key existed. */
  readonly previous: Pair<Value> | undefined;
}

/** Options for `delete`. */
export interface DeleteOptions {
  /** Also returns the deleted pairs. */
  readonly previous?: boolean | undefined;
}

/** The result of `delete`. */
export interface DeleteResult<Value> {
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The revision of the store after the deletion. It is unchanged if nothing was deleted. */
  readonly revision: number;
  /** The deleted pairs, if you passed the option `previous`. */
  readonly previous: readonly Pair<Value>[];
}

const sortTargets = {
  key: RangeRequestSortTarget.KEY,
  version: RangeRequestSortTarget.VERSION,
  createRevision: RangeRequestSortTarget.CREATE,
  modRevision: RangeRequestSortTarget.MOD,
  value: RangeRequestSortTarget.VALUE,
} as const;

/** Rejects a revision that is not a non-negative integer, because etcd would misinterpret it. */
export function revisionOf(revision: number | undefined): number | undefined {
  if (revision === undefined || (Number.isSafeInteger(revision) && revision >= 0)) return revision;
  throw new TypeError(`a revision must be a whole number, not ${revision}`);
}

/** Treats `Infinity` as no limit. */
const unlessInfinite = (max: number | undefined) => (max === Number.POSITIVE_INFINITY ? undefined : max);

export function rangeRequest({ key, rangeEnd, glob }: FilteredSpan, options: ListOptions): Init<RangeRequest> {
  const { sortBy = 'key', order = 'ascending' } = options;
  checkReadOptions(options);
  rejectPrefixOption('a read', options);
  if (sortBy !== 'key') checkOneOf('sortBy', sortBy, Object.keys(sortTargets));
  if (order !== 'ascending') checkOneOf('order', order, ['ascending', 'descending']);
  // Ascending key order is the default, and requesting it explicitly makes the read more expensive.
  const isSorted = sortBy !== 'key' || order === 'descending';
  const sortOrder = order === 'ascending' ? RangeRequestSortOrder.ASCEND : RangeRequestSortOrder.DESCEND;
  // Always set every property, in the same order. A single object shape is several times faster.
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
    glob,
  };
}

export function listing<R>(space: Space<never, R>, response: RangeResponse, revision: number): Listing<R> {
  const { kvs, count, more } = response;
  return { pairs: kvs.map((stored) => space.pair(stored)), count, more, revision };
}

export function putRequest<W>(
  space: Space<W, unknown>,
  span: Span,
  value: W,
  options: PutOptions & TtlOptions,
  old?: Replaced,
): Init<PutRequest> {
  const { codec } = space;
  checkPutOptions(options);
  checkTtl(options);
  const { lease, previous, ignoreValue, ignoreLease } = options;
  return {
    key: span.key,
    value: ignoreValue ? noBytes : old && codec.encodeUpdate ? codec.encodeUpdate(value, old) : codec.encode(value),
    lease: idOf(lease),
    prevKv: previous,
    ignoreValue,
    ignoreLease,
  };
}

function checkTtl({ ttlSeconds, lease, ignoreLease }: PutOptions & TtlOptions): void {
  if (ttlSeconds === undefined) return;
  if (!(Number.isFinite(ttlSeconds) && ttlSeconds > 0))
    throw new TypeError(`ttlSeconds must be a positive number, not ${inspect(ttlSeconds)}`);
  if (lease !== undefined || ignoreLease)
    throw new TypeError('ttlSeconds cannot be combined with lease or ignoreLease');
}

function idOf(lease: PutOptions['lease']): bigint | undefined {
  const id = typeof lease === 'object' ? lease?.id : lease;
  // A lease that was not awaited has no ID, and the key would never expire.
  if (id === undefined && lease !== undefined)
    throw new TypeError(`lease must be a lease or its ID, not ${inspect(lease, { depth: -1 })}`);
  return id;
}

/** A put that keeps the value. */
export function attachRequest({ key }: Span, lease: PutOptions['lease'], options: AttachOptions): Init<PutRequest> {
  checkAttachOptions(options);
  return { key, lease: idOf(lease), prevKv: options.previous, ignoreValue: true };
}

export function putResult<R>(space: Space<never, R>, { prevKv }: PutResponse, revision: number): PutResult<R> {
  return { revision, previous: prevKv && space.pair(prevKv) };
}

export function deleteRequest(span: Span, options: DeleteOptions): Init<DeleteRangeRequest> {
  checkDeleteOptions(options);
  rejectPrefixOption('delete', options);
  return { ...span, prevKv: options.previous };
}

export function deleteResult<R>(
  space: Space<never, R>,
  { deleted, prevKvs }: DeleteRangeResponse,
  revision: number,
): DeleteResult<R> {
  return { deleted, revision, previous: prevKvs.map((stored) => space.pair(stored)) };
}
