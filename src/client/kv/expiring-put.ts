/** Writes with a TTL. They take two calls, because keys in etcd expire only through leases. */
import type { Init } from '../../base/message-table.js';
import {
  kvService,
  leaseService,
  type PutRequest,
  type PutResponse,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { EtcdError, isTooLarge } from '../errors.js';
import { disposalMsMax } from '../lease/lease.js';
import { sharedDeadline } from '../time-limit.js';

/** A put in a transaction. If it has a TTL, the commit grants its lease. */
export type PendingPut = Init<PutRequest> & { readonly ttlSeconds?: number | undefined };

type Operations = readonly Init<RequestOp>[];

/** Returns the operations of both branches, including those of nested transactions. */
export function operationsOf({ success = [], failure = [] }: Init<TxnRequest>): Operations {
  return [...success, ...failure].flatMap((op) => (op.requestTxn ? operationsOf(op.requestTxn) : op));
}

/** Returns the operations that the cluster ran. */
function appliedOperations({ success = [], failure = [] }: Init<TxnRequest>, response: TxnResponse): Operations {
  return (response.succeeded ? success : failure).flatMap((op, at) =>
    op.requestTxn ? appliedOperations(op.requestTxn, response.responses[at]?.responseTxn as TxnResponse) : op,
  );
}

const ttlOf = ({ requestPut }: Init<RequestOp>) => (requestPut as PendingPut | undefined)?.ttlSeconds;

const ttlsOf = (operations: Operations) => new Set(operations.flatMap((op) => ttlOf(op) ?? []));

/** Maps TTLs to the leases that were granted for them. */
type Granted = ReadonlyMap<number | undefined, bigint>;

function withLeases(txn: Init<TxnRequest>, granted: Granted): Init<TxnRequest> {
  const attach = (op: Init<RequestOp>): Init<RequestOp> => {
    if (op.requestTxn) return { requestTxn: withLeases(op.requestTxn, granted) };
    const lease = granted.get(ttlOf(op));
    return lease === undefined ? op : { requestPut: { ...op.requestPut, lease } };
  };
  return { ...txn, success: txn.success?.map(attach), failure: txn.failure?.map(attach) };
}

export function expiringPut(
  caller: Caller,
  request: Init<PutRequest>,
  ttlSeconds: number,
  options: CallOptions,
): Promise<PutResponse> {
  return writeWithLeases(caller, new Set([ttlSeconds]), options, async (granted, options) => ({
    response: await caller.call(kvService.put, { ...request, lease: granted.get(ttlSeconds) }, options),
    used: new Set([ttlSeconds]),
  }));
}

/** Sends a transaction. Its puts with the same TTL share one lease, so their keys expire together. */
export function sendTxn(caller: Caller, txn: Init<TxnRequest>, options: CallOptions): Promise<TxnResponse> {
  const ttls = ttlsOf(operationsOf(txn));
  if (ttls.size === 0) return caller.call(kvService.txn, txn, options);
  return writeWithLeases(caller, ttls, options, async (granted, options) => {
    const response = await caller.call(kvService.txn, withLeases(txn, granted), options);
    return { response, used: ttlsOf(appliedOperations(txn, response)) };
  });
}

/** Whether an error proves that its write was not applied. gRPC's error for a large message may refer to the response. */
const isRejection = (cause: unknown): boolean =>
  cause instanceof EtcdError &&
  !cause.is('outcomeUnknown', 'responseExceedsMemory') &&
  (cause.is('requestTooLarge') || !isTooLarge(cause));

/** Grants a lease for each TTL, calls `write`, and revokes the leases that certainly have no keys. */
async function writeWithLeases<Response>(
  caller: Caller,
  ttls: ReadonlySet<number>,
  options: CallOptions,
  write: (granted: Granted, options: CallOptions) => Promise<{ response: Response; used: ReadonlySet<number> }>,
): Promise<Response> {
  const nextOptions = sharedDeadline(options);
  const granted = new Map<number, bigint>();
  const revokeExcept = (used: ReadonlySet<number>) => {
    for (const [ttl, ID] of granted)
      if (!used.has(ttl))
        caller.call(leaseService.leaseRevoke, { ID }, { ...options, timeoutMs: disposalMsMax }).catch(() => {});
  };
  try {
    for (const ttl of ttls)
      granted.set(ttl, (await caller.call(leaseService.leaseGrant, { TTL: Math.ceil(ttl) }, nextOptions())).ID);
    const { response, used } = await write(granted, nextOptions());
    revokeExcept(used);
    return response;
  } catch (cause) {
    // If the write may have been applied, revoking would delete its keys.
    if (isRejection(cause) && cause !== options.signal?.reason) revokeExcept(new Set());
    throw cause;
  }
}
