/**
 * Authorizes requests: checks each key and range that a request names with the guard, in etcd's order.
 *
 * Writes are checked when their entry is applied, so that all members come to the same result. Reads are checked by the
 * same functions when they are served. A lease may have a million keys, so a check can run in slices.
 */
import type { Identity } from '../auth/caller.js';
import type { AuthError, Guard } from '../auth/guard.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { type Budget, cost, type Work } from '../base/tasks/work.js';
import type { LeaseRevokeRequest } from '../gen/etcdserverpb/rpc_pb.js';
import type { LeaseSlot, LeaseStore } from '../lease/store.js';
import type { DeleteRangeRequest, PutRequest } from '../wire/messages/kv-requests.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';

export interface AuthContext {
  readonly guard: Guard;
  readonly caller: Identity;
  readonly leases: LeaseStore;
  readonly budget: Budget;
}

export function authorizePutWithoutLease(guard: Guard, caller: Identity, { key, prevKv }: PutRequest): AuthError {
  return guard.checkWrite(caller, key, noBytes) ?? (prevKv ? guard.checkRead(caller, key, noBytes) : undefined);
}

export function* authorizePut(query: AuthContext, put: PutRequest): Work<AuthError> {
  const { guard, caller, leases } = query;
  const slot = put.hasLease ? leases.slotOf(put.lease) : -1;
  if (slot < 0) return authorizePutWithoutLease(guard, caller, put);
  const error = guard.checkWrite(caller, put.key, noBytes);
  if (error !== undefined) return error;
  // A caller that may not revoke a lease must not attach more keys to it.
  const leaseError = yield* authorizeLease(query, slot, 'write');
  return leaseError ?? (put.prevKv ? guard.checkRead(caller, put.key, noBytes) : undefined);
}

export function authorizeDelete({ guard, caller }: AuthContext, deletion: DeleteRangeRequest): AuthError {
  const { key, rangeEnd, prevKv } = deletion;
  return guard.checkWrite(caller, key, rangeEnd) ?? (prevKv ? guard.checkRead(caller, key, rangeEnd) : undefined);
}

/** Checks both branches, whichever will be chosen. */
export function* authorizeTxn(query: AuthContext, { compare, success, failure }: TxnRequest): Work<AuthError> {
  const { guard, caller } = query;
  for (const { key, rangeEnd } of compare) {
    const error = guard.checkRead(caller, key, rangeEnd);
    if (error !== undefined) return error;
  }
  return (yield* authorizeOps(query, success)) ?? (yield* authorizeOps(query, failure));
}

function* authorizeOps(query: AuthContext, ops: readonly RequestOp[]): Work<AuthError> {
  const { budget } = query;
  for (const op of ops) {
    const error = yield* authorizeOp(query, op);
    if (error !== undefined) return error;
    budget.left -= cost.key;
    if (budget.left <= 0) yield;
  }
  return undefined;
}

function* authorizeOp(query: AuthContext, op: RequestOp): Work<AuthError> {
  const { guard, caller } = query;
  switch (op.kind) {
    case 'range':
      return guard.checkRead(caller, op.key, op.rangeEnd);
    case 'put':
      return yield* authorizePut(query, op);
    case 'deleteRange':
      return authorizeDelete(query, op);
    case 'txn':
      return yield* authorizeTxn(query, op);
    case 'empty':
      return undefined;
  }
}

export function* authorizeRevoke(query: AuthContext, { ID }: LeaseRevokeRequest): Work<AuthError> {
  const slot = query.leases.slotOf(ID as LeaseId);
  return slot < 0 ? undefined : yield* authorizeLease(query, slot, 'write');
}

/** Returns an error unless the caller has `access` to all keys that are attached to the lease. */
export function* authorizeLease(query: AuthContext, slot: LeaseSlot, access: 'read' | 'write'): Work<AuthError> {
  const { guard, caller, leases, budget } = query;
  if (guard.checkRoot(caller) === undefined) return undefined;
  const check = {
    name: `${access} ${caller.username}`,
    revision: guard.revision,
    checkKey: (key: Bytes) => guard[access === 'read' ? 'checkRead' : 'checkWrite'](caller, key, noBytes),
  };
  return yield* leases.keyChecks.run(slot, check, budget);
}
