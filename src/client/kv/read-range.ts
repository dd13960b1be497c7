/**
 * Reads a range in a single response. If it has a pattern that the server ignores, as etcd does, the client reads the
 * whole range in pages, and builds the response that a member would have sent.
 */
import { compareBytes, noBytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import {
  type KeyValue,
  kvService,
  type RangeRequest,
  RangeRequestSortOrder,
  type RangeResponse,
} from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { sharedDeadline } from '../time-limit.js';
import { pagesOf } from './pages.js';

type Reader = Pick<Caller, 'call'>;

/** A request that has a pattern and a sort target must have a sort order too. */
export function readRange(caller: Reader, request: Init<RangeRequest>, options: CallOptions): Promise<RangeResponse> {
  if (request.glob === undefined) return caller.call(kvService.range, request, options);
  const remaining = sharedDeadline(options);
  return readMatching({ call: (method, each) => caller.call(method, each, remaining()) }, request, options);
}

async function readMatching(caller: Reader, request: Init<RangeRequest>, options: CallOptions): Promise<RangeResponse> {
  const { key, glob, serializable } = request;
  // Ask about a single key first, because a server that ignores the pattern would send the whole range at once.
  if ((await caller.call(kvService.range, { key, glob, serializable, countOnly: true })).filtered) {
    const response = await caller.call(kvService.range, request);
    // The client may have moved to another server meanwhile.
    if (response.filtered) return response;
  }
  return filterPages(caller, request, options);
}

/** The fields to sort by, at the numbers of `RangeRequestSortTarget`. */
const sortFields = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;

async function filterPages(caller: Reader, request: Init<RangeRequest>, options: CallOptions): Promise<RangeResponse> {
  const { key, rangeEnd, glob, revision, serializable, countOnly, keysOnly, sortTarget = 0, limit = 0 } = request;
  const field = sortFields[sortTarget];
  const sign = request.sortOrder === RangeRequestSortOrder.DESCEND ? -1 : 1;
  const compare = ({ [field]: a }: KeyValue, { [field]: b }: KeyValue) =>
    sign * (typeof a === 'number' ? a - (b as number) : compareBytes(a, b as Uint8Array));
  const read = { key, rangeEnd, glob, revision, serializable, keysOnly: countOnly || (keysOnly && field !== 'value') };
  const kvs: KeyValue[] = [];
  let header: RangeResponse['header'];
  let [count, more] = [0, false];
  for await (const page of pagesOf(caller, read, options)) {
    header ??= page.header;
    count += page.kvs.length;
    // Copy the bytes, because a view would keep its whole page in memory.
    for (const pair of countOnly ? [] : page.kvs)
      if (hasRevisions(pair, request)) kvs.push({ ...pair, key: pair.key.slice(), value: pair.value.slice() });
    if (limit <= 0 || kvs.length <= limit) continue;
    // The sort is stable, so keys that tie stay in key order, as on a member.
    kvs.sort(compare).length = limit;
    more = true;
    // In key order, the remaining pages are only counted.
    if (field === 'key' && sign > 0) read.keysOnly = true;
  }
  kvs.sort(compare);
  return {
    header,
    kvs: keysOnly ? kvs.map((pair) => ({ ...pair, value: noBytes })) : kvs,
    more,
    count,
    filtered: true,
  };
}

const isBetween = (revision: number, min = 0, max = 0) => revision >= min && (max === 0 || revision <= max);

const hasRevisions = ({ modRevision, createRevision }: KeyValue, request: Init<RangeRequest>): boolean =>
  isBetween(modRevision, request.minModRevision, request.maxModRevision) &&
  isBetween(createRevision, request.minCreateRevision, request.maxCreateRevision);
