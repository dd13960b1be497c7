/**
 * Validates requests before they are proposed or read: etcd's checks, in etcd's order.
 *
 * The checks look only at the request. Whether a key, a lease or a revision exists is checked later, against the state.
 */
import type { ErrorName } from '../wire/errors.js';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  sortOrder,
  sortTarget,
} from '../wire/messages/kv-requests.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';

export function validateRange(request: RangeRequest): ErrorName | undefined {
  if (request.keyStart === request.keyEnd) return 'emptyKey';
  if (request.sortOrder < sortOrder.none || request.sortOrder > sortOrder.descend) return 'invalidSortOption';
  if (request.sortTarget < sortTarget.key || request.sortTarget > sortTarget.value) return 'invalidSortOption';
  return undefined;
}

/** A stream sends keys in order while it reads them, so it can neither sort nor filter. */
export function validateRangeStream(request: RangeRequest): ErrorName | undefined {
  const error = validateRange(request);
  if (error !== undefined) return error;
  if (!inKeyOrder(request)) return 'rangeStreamSorted';
  return hasRevisionFilters(request) ? 'rangeStreamFiltered' : undefined;
}

/** Whether a stream needs no sorting. As in etcd's stream, a sort target without an order is ignored. */
export function inKeyOrder(request: RangeRequest): boolean {
  if (request.sortOrder === sortOrder.none) return true;
  return request.sortTarget === sortTarget.key && request.sortOrder === sortOrder.ascend;
}

export function hasRevisionFilters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

export function validatePut(request: PutRequest): ErrorName | undefined {
  if (request.keyStart === request.keyEnd) return 'emptyKey';
  if (request.ignoreValue && request.valueStart !== request.valueEnd) return 'valueProvided';
  if (request.ignoreLease && request.hasLease) return 'leaseProvided';
  return undefined;
}

export function validateDeleteRange(request: DeleteRangeRequest): ErrorName | undefined {
  return request.keyStart === request.keyEnd ? 'emptyKey' : undefined;
}

const isRange = (op: RequestOp) => op.kind === 'range';
const isSerializableRange = (op: RequestOp) => op.kind === 'range' && op.serializable;

/** True if all operations are ranges, so Raft is skipped. A nested transaction always counts as a write. */
export function isReadOnly(txn: TxnRequest): boolean {
  return txn.success.every(isRange) && txn.failure.every(isRange);
}

/** Like `isReadOnly`, but recurses into nested transactions. `validateTxn` bounds the depth. */
export function writesNothing(txn: TxnRequest): boolean {
  const reads = (op: RequestOp) => op.kind === 'range' || (op.kind === 'txn' && writesNothing(op));
  return txn.success.every(reads) && txn.failure.every(reads);
}

/** Whether a read-only transaction may be served from local state. True if it has no operations. */
export function isSerializable(txn: TxnRequest): boolean {
  return txn.success.every(isSerializableRange) && txn.failure.every(isSerializableRange);
}
