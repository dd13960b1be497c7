/**
 * Tells growth from the writes that a client needs in order to shrink. Kubernetes updates a pod before it deletes it, its
 * controllers update their leases to stay active, and it writes a marker before it compacts.
 */
import { equalBytes, utf8 } from '../base/bytes.js';
import { type KeyIndex, KeyState } from '../mvcc/key-index.js';
import type { RequestOp } from '../wire/messages/txn-request.js';

/** It does not exist before the first compaction. */
const compactionMarker = utf8('compact_rev_key');
const state = new KeyState();

/** Whether a valid request would create a key, in whichever branch of a transaction. */
export function createsKey(op: RequestOp, index: KeyIndex): boolean {
  if (op.kind === 'put') return !index.find(op.key, state) && !equalBytes(op.key, compactionMarker);
  return op.kind === 'txn' && [...op.success, ...op.failure].some((inner) => createsKey(inner, index));
}
