/** Which requests the quotas limit, and what each of them writes. A method that is not named here is never limited. */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { LeaseId } from '../../base/ids.js';
import { LeaseTimeToLiveRequestSchema, TxnRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { CampaignRequestSchema, ProclaimRequestSchema } from '../../gen/v3electionpb/v3election_pb.js';
import { LockRequestSchema } from '../../gen/v3lockpb/v3lock_pb.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { PutRequest, RangeRequest } from '../../wire/messages/kv-requests.js';
import { type RequestOp, TxnRequest } from '../../wire/messages/txn-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { createRevisionEquals, keyUnder, prefixOf } from '../acquisition.js';
import { validatePut } from '../validate.js';
import { validateTxn } from '../validate-txn.js';

export interface RequestLimits {
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
}

/** `counted` requests, which store no key or are invalid, count only toward their user's rate limit. */
type RequestClass = RequestOp | 'counted' | 'exempt';

/** Placeholder for the lease that the member grants if a Lock or Campaign request has none. */
const placeholderLease = 2n ** 63n - 1n;

export function classifyRequest(path: string, bytes: Bytes, limits: RequestLimits): RequestClass {
  switch (path) {
    case '/etcdserverpb.KV/Range':
      return isWatchPermissionProbe(bytes) ? 'exempt' : 'counted';
    case '/etcdserverpb.KV/RangeStream':
    case '/etcdserverpb.Lease/LeaseGrant':
    case '/etcdserverpb.Lease/LeaseLeases':
    case '/v3electionpb.Election/Leader':
      return 'counted';
    case '/etcdserverpb.Lease/LeaseTimeToLive': {
      // Exempt without `keys`, because clients query the TTL before they start keep-alives.
      const decoded = decodeGenerated(LeaseTimeToLiveRequestSchema, bytes, 0, bytes.length);
      return decoded.ok && !decoded.message.keys ? 'exempt' : 'counted';
    }
    case '/etcdserverpb.KV/Put': {
      const put = new PutRequest();
      return tryDecode(put, bytes, limits) && validatePut(put) === undefined ? put : 'counted';
    }
    case '/etcdserverpb.KV/Txn':
      return classifyTxn(bytes, limits);
    case '/v3lockpb.Lock/Lock':
    case '/v3electionpb.Election/Campaign': {
      const decoded = decodeGenerated(
        path.endsWith('Lock') ? LockRequestSchema : CampaignRequestSchema,
        bytes,
        0,
        bytes.length,
      );
      if (!decoded.ok) return 'counted';
      const { name, lease, value } = { value: noBytes, ...decoded.message };
      const key = keyUnder(prefixOf(name), (lease || placeholderLease) as LeaseId);
      return classifyConditionalPut([], { key, value, lease: lease || placeholderLease }, limits);
    }
    case '/v3electionpb.Election/Proclaim': {
      const decoded = decodeGenerated(ProclaimRequestSchema, bytes, 0, bytes.length);
      if (!decoded.ok || decoded.message.leader === undefined) return 'counted';
      const { key, rev, lease } = decoded.message.leader;
      return classifyConditionalPut(
        [createRevisionEquals(key, rev)],
        { key, value: decoded.message.value, lease },
        limits,
      );
    }
    default:
      return 'exempt';
  }
}

const tryDecode = (into: PutRequest | TxnRequest, bytes: Bytes, { maxRequestBytes }: RequestLimits): boolean =>
  bytes.length <= maxRequestBytes && into.decode(bytes, 0, bytes.length) === decodeFailure.none;

const range = new RangeRequest();

/** Detects the count-only range that gRPC proxies (etcd's and ours) send to check the permission for a watch. */
const isWatchPermissionProbe = (bytes: Bytes): boolean =>
  range.decode(bytes, 0, bytes.length) === decodeFailure.none &&
  range.countOnly &&
  range.limit === 1 &&
  range.revision === 0 &&
  range.glob === undefined;

function classifyTxn(bytes: Bytes, limits: RequestLimits): RequestClass {
  const txn = new TxnRequest();
  if (!tryDecode(txn, bytes, limits) || validateTxn(txn, limits.maxTxnOps) !== undefined) return 'counted';
  if (hasOperation(txn, ({ kind }) => kind === 'put')) return txn;
  return hasOperation(txn, ({ kind }) => kind === 'deleteRange') ? 'exempt' : 'counted';
}

function classifyConditionalPut(
  compare: ReturnType<typeof createRevisionEquals>[],
  value: { readonly key: Bytes; readonly value: Bytes; readonly lease: bigint },
  limits: RequestLimits,
): RequestClass {
  const txn = create(TxnRequestSchema, { compare, success: [{ request: { case: 'requestPut', value } }] });
  return classifyTxn(toBinary(TxnRequestSchema, txn), limits);
}

/** Searches both branches of a transaction, at any depth. */
export function hasOperation(op: RequestOp, matches: (op: RequestOp) => boolean): boolean {
  if (op.kind !== 'txn') return matches(op);
  const has = (inner: RequestOp) => hasOperation(inner, matches);
  return matches(op) || op.success.some(has) || op.failure.some(has);
}
