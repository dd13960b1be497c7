/**
 * Distinguishes writes that create keys from updates. In a shortage, a member rejects the former but admits updates,
 * because freeing space depends on them: Kubernetes updates a pod before it deletes it, its controllers update their
 * leases to stay active, and it writes a marker before it compacts.
 */
import { equalBytes } from '../../base/bytes.js';
import { type KeyIndex, KeyState } from '../../mvcc/key-index.js';
import { kubernetesCompactKey } from '../../quotas/write-growth.js';
import {
  type Compare,
  compareOperand,
  compareResult,
  compareTarget,
  type RequestOp,
} from '../../wire/messages/txn-request.js';

const state = new KeyState();

/** Whether a valid request would create a key, in whichever branch of a transaction. */
export function createsKey(op: RequestOp, index: KeyIndex): boolean {
  if (op.kind === 'put') return !index.find(op.key, state) && !equalBytes(op.key, kubernetesCompactKey);
  if (op.kind !== 'txn') return false;
  const creates = (inner: RequestOp) => createsKey(inner, index);
  // An update guarded by mod revision creates nothing: if the key was just deleted, the compare fails. Counting it as a
  // creation would give the client a shortage error in place of the conflict that it expects.
  const isGuarded = op.compare.some(
    (each) =>
      comparesModRevisionOfExistingKey(each) &&
      op.success.every((inner) => inner.kind === 'put' && equalBytes(inner.key, each.key)),
  );
  return (!isGuarded && op.success.some(creates)) || op.failure.some(creates);
}

const comparesModRevisionOfExistingKey = ({ result, target, operand, number, rangeEnd }: Compare): boolean =>
  result === compareResult.equal &&
  target === compareTarget.mod &&
  operand === compareOperand.mod &&
  number > 0 &&
  rangeEnd.length === 0;

/** The size of the values that a valid request stores again with `ignore_value`. The quota does not charge for them. */
export function copiedBytes(op: RequestOp, index: KeyIndex): number {
  if (op.kind === 'put') return op.ignoreValue && index.find(op.key, state) ? state.storedBytes : 0;
  if (op.kind !== 'txn') return 0;
  const add = (bytes: number, inner: RequestOp) => bytes + copiedBytes(inner, index);
  return Math.max(op.success.reduce(add, 0), op.failure.reduce(add, 0));
}
