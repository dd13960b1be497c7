/**
 * Checks whether a caller may do what a request says: asks the guard about each key and range that the request names,
 * in etcd's order.
 *
 * Writes are checked when their entry is applied, so that all members come to the same result. Reads are checked by the
 * same functions when they are answered. A lease may have a million keys, so a check can run in slices.
 */
import type { Identity } from '../auth/caller.js';
import type { Guard, Refusal } from '../auth/guard.js';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { type Budget, cost, type Work } from '../base/work.js';
import type { LeaseRevokeRequest } from '../gen/etcdserverpb/rpc_pb.js';
import type { LeaseSlot, LeaseStore } from '../lease/store.js';
import type { DeleteRangeRequest, PutRequest } from '../wire/messages/kv-requests.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';

export interface PermissionQuery {
  readonly guard: Guard;
  readonly caller: Identity;
  readonly leases: LeaseStore;
  readonly budget: Budget;
}

/** For a put without a lease. */
export function plainPutRefusal(guard: Guard, caller: Identity, { key, prevKv }: PutRequest): Refusal {
  return guard.write(caller, key, noBytes) ?? (prevKv ? guard.read(caller, key, noBytes) : undefined);
}

export function* putRefusal(question: PermissionQuery, put: PutRequest): Work<Refusal> {
  const { guard, caller, leases } = question;
  const slot = put.hasLease ? leases.slotOf(put.lease) : -1;
  if (slot < 0) return plainPutRefusal(guard, caller, put);
  const refusal = guard.write(caller, put.key, noBytes);
  if (refusal !== undefined) return refusal;
  // A caller that may not revoke a lease must not attach more keys to it.
  const ofLease = yield* leaseRefusal(question, slot, 'write');
  return ofLease ?? (put.prevKv ? guard.read(caller, put.key, noBytes) : undefined);
}

export function deleteRangeRefusal({ guard, caller }: PermissionQuery, deletion: DeleteRangeRequest): Refusal {
  const { key, rangeEnd, prevKv } = deletion;
  return guard.write(caller, key, rangeEnd) ?? (prevKv ? guard.read(caller, key, rangeEnd) : undefined);
}

/** Checks both branches, whichever will be chosen. */
export function* txnRefusal(question: PermissionQuery, { compare, success, failure }: TxnRequest): Work<Refusal> {
  const { guard, caller } = question;
  for (const { key, rangeEnd } of compare) {
    const refusal = guard.read(caller, key, rangeEnd);
    if (refusal !== undefined) return refusal;
  }
  return (yield* opsRefusal(question, success)) ?? (yield* opsRefusal(question, failure));
}

function* opsRefusal(question: PermissionQuery, ops: readonly RequestOp[]): Work<Refusal> {
  const { budget } = question;
  for (const op of ops) {
    const refusal = yield* opRefusal(question, op);
    if (refusal !== undefined) return refusal;
    budget.left -= cost.key;
    if (budget.left <= 0) yield;
  }
  return undefined;
}

function* opRefusal(question: PermissionQuery, op: RequestOp): Work<Refusal> {
  const { guard, caller } = question;
  switch (op.kind) {
    case 'range':
      return guard.read(caller, op.key, op.rangeEnd);
    case 'put':
      return yield* putRefusal(question, op);
    case 'deleteRange':
      return deleteRangeRefusal(question, op);
    case 'txn':
      return yield* txnRefusal(question, op);
    case 'empty':
      return undefined;
  }
}

export function* leaseRevokeRefusal(question: PermissionQuery, { ID }: LeaseRevokeRequest): Work<Refusal> {
  const slot = question.leases.slotOf(ID as LeaseId);
  return slot < 0 ? undefined : yield* leaseRefusal(question, slot, 'write');
}

/** Why the caller may not read, or write, all keys that are attached to the lease; undefined if it may. */
export function* leaseRefusal(question: PermissionQuery, slot: LeaseSlot, access: 'read' | 'write'): Work<Refusal> {
  const { guard, caller, leases, budget } = question;
  if (guard.root(caller) === undefined) return undefined;
  const check = {
    name: `${access} ${caller.username}`,
    revision: guard.revision,
    refusal: (key: Bytes) => guard[access](caller, key, noBytes),
  };
  return yield* leases.keyChecks.run(slot, check, budget);
}
