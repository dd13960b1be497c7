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
import type { CallOptions } from '../caller.js';
import { Deadline } from '../deadline.js';
import { EtcdError, isTooLarge } from '../errors.js';
import { disposalMsMax } from '../lease/lease.js';
import type { ClientParts } from '../parts.js';
import { ttlLeasesOf } from './ttl-leases.js';

/** A put in a transaction. If it has a TTL, the commit grants its lease. */
export type PendingPut = Init<PutRequest> & { readonly ttlSeconds?: number | undefined };

type Operations = readonly Init<RequestOp>[];

/** Returns the operations of both branches, including those of nested transactions. */
export function operationsOf({ success = [], failure = [] }: Init<TxnRequest>): Operations {
  return [...success, ...failure].flatMap((op) => (op.requestTxn ? operationsOf(op.requestTxn) : op));
}

/** A put that the cluster has run. */
interface Applied {
  readonly put: PendingPut;
  readonly response: PutResponse;
}

function appliedPuts(
  { success = [], failure = [] }: Init<TxnRequest>,
  { succeeded, responses }: TxnResponse,
): Applied[] {
  return (succeeded ? success : failure).flatMap(({ requestTxn, requestPut }, at) => {
    if (requestTxn) return appliedPuts(requestTxn, responses[at]?.responseTxn as TxnResponse);
    return requestPut ? { put: requestPut, response: responses[at]?.responsePut as PutResponse } : [];
  });
}

const ttlOf = ({ requestPut }: Init<RequestOp>) => (requestPut as PendingPut | undefined)?.ttlSeconds;

const ttlsOf = (operations: Operations) => new Set(operations.flatMap((op) => ttlOf(op) ?? []));

/** Gives a put the lease for its TTL, if it has one. */
type Attach = (put: PendingPut) => PendingPut;

function withLeases(txn: Init<TxnRequest>, attach: Attach): Init<TxnRequest> {
  const convert = (op: Init<RequestOp>): Init<RequestOp> => {
    if (op.requestTxn) return { requestTxn: withLeases(op.requestTxn, attach) };
    return op.requestPut ? { requestPut: attach(op.requestPut) } : op;
  };
  return { ...txn, success: txn.success?.map(convert), failure: txn.failure?.map(convert) };
}

export function expiringPut(
  parts: ClientParts,
  put: PendingPut & { readonly ttlSeconds: number },
  options: CallOptions,
): Promise<PutResponse> {
  return writeWithLeases(parts, new Set([put.ttlSeconds]), options, async (attach, options) => {
    const response = await parts.caller.call(kvService.put, attach(put), options);
    return { response, applied: [{ put, response }] };
  });
}

/** Sends a transaction. Its puts with the same TTL share one lease, so their keys expire together. */
export function sendTxn(parts: ClientParts, txn: Init<TxnRequest>, options: CallOptions): Promise<TxnResponse> {
  const ttls = ttlsOf(operationsOf(txn));
  if (ttls.size === 0) return parts.caller.call(kvService.txn, txn, options);
  return writeWithLeases(parts, ttls, options, async (attach, options) => {
    const response = await parts.caller.call(kvService.txn, withLeases(txn, attach), options);
    return { response, applied: appliedPuts(txn, response) };
  });
}

/** Whether an error proves that its write was not applied. gRPC's error for a large message may refer to the response. */
const isRejection = (cause: unknown): boolean =>
  cause instanceof EtcdError &&
  !cause.is('outcomeUnknown', 'responseExceedsMemory') &&
  (cause.is('requestTooLarge') || !isTooLarge(cause));

/** Grants a lease for each TTL, calls `write`, and revokes the leases that certainly have no keys. */
async function writeWithLeases<Response extends Pick<PutResponse, 'header'>>(
  parts: ClientParts,
  ttls: ReadonlySet<number>,
  options: CallOptions,
  write: (attach: Attach, options: CallOptions) => Promise<{ response: Response; applied: readonly Applied[] }>,
): Promise<Response> {
  const leases = ttlLeasesOf(parts);
  const { remaining, shared } = new Deadline(options, parts.requestTimeoutMs);
  const background = { ...shared, signal: undefined, timeoutMs: disposalMsMax };
  const granted = new Map<number | undefined, bigint>();
  const revokeExcept = (applied: readonly Applied[]) => {
    for (const [ttl, ID] of granted)
      if (!applied.some(({ put }) => put.ttlSeconds === ttl))
        parts.keeper.removals.add(parts.caller.call(leaseService.leaseRevoke, { ID }, background));
  };
  // The previous pair names the lease that the key leaves. Asking for it needs permission to read.
  const send = (asksPrevious: boolean) =>
    write((put) => {
      const lease = granted.get(put.ttlSeconds);
      return lease === undefined ? put : { ...put, lease, prevKv: asksPrevious || put.prevKv };
    }, remaining());
  try {
    for (const ttl of ttls) granted.set(ttl, await leases.grant(parts, ttl, remaining));
    const { mayRead } = leases;
    const { response, applied } = await send(mayRead).catch(async (cause: unknown) => {
      if (!(mayRead && cause instanceof EtcdError && cause.is('permissionDenied'))) throw cause;
      const written = await send(false);
      leases.mayRead = false;
      return written;
    });
    revokeExcept(applied);
    const moves = applied.flatMap(({ put, response }) => {
      const [from, to] = [response.prevKv?.lease, granted.get(put.ttlSeconds)];
      if (!put.prevKv) Object.assign(response, { prevKv: undefined });
      return to === undefined ? [] : { key: put.key as Uint8Array, from, to };
    });
    leases.revokeReplaced(parts, moves, response.header?.revision ?? 0, background);
    return response;
  } catch (cause) {
    // If the write may have been applied, revoking would delete its keys.
    if (isRejection(cause) && cause !== options.signal?.reason) revokeExcept([]);
    throw cause;
  }
}
