/** The span attributes of requests, with etcd's names. The values of keys are left out, because they may be secrets. */
import { noBytes, text } from '../base/bytes.js';
import type { LeaseGrantRequest, LeaseRevokeRequest } from '../gen/etcdserverpb/rpc_pb.js';
import type { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';
import type { Attributes } from '../wire/traces/span.js';

export function rangeAttributes(range: RangeRequest): Attributes {
  return { ...rangeStreamAttributes(range), keys_only: range.keysOnly };
}

export function rangeStreamAttributes({ key, rangeEnd, revision, limit, countOnly }: RangeRequest): Attributes {
  return { range_begin: text(key), range_end: text(rangeEnd), rev: revision, limit, count_only: countOnly };
}

export function putAttributes({ key }: PutRequest): Attributes {
  return { key: text(key) };
}

export function deleteRangeAttributes({ key, rangeEnd }: DeleteRangeRequest): Attributes {
  return { range_begin: text(key), range_end: text(rangeEnd) };
}

export function compactionAttributes({ physical, revision }: CompactionRequest): Attributes {
  return { is_physical: physical, rev: revision };
}

export function leaseGrantAttributes({ ID, TTL }: LeaseGrantRequest): Attributes {
  return { id: ID, ttl: TTL };
}

export function leaseRevokeAttributes({ ID }: LeaseRevokeRequest): Attributes {
  return { id: ID };
}

const noPutLease = -1;

export function txnAttributes({ compare, success, failure }: TxnRequest): Attributes {
  const isRange = (op: RequestOp) => op.kind === 'range';
  return {
    compare_first_key: text(compare.find(({ key }) => key.length > 0)?.key ?? noBytes),
    success_first_key: text(success.map(keyOf).find((key) => key.length > 0) ?? noBytes),
    success_first_type: typeNames[success.find((op) => op.kind !== 'empty')?.kind ?? 'empty'],
    success_first_lease: success.find((op) => op.kind === 'put')?.lease ?? noPutLease,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: success.every(isRange) && failure.every(isRange),
  };
}

const keyOf = (op: RequestOp) => (op.kind === 'txn' || op.kind === 'empty' ? noBytes : op.key);

const typeNames = { put: 'put', range: 'range', deleteRange: 'delete_range', txn: 'txn', empty: '' } as const;
