/** Executes a put within a transaction, after all checks. */

import type { Bytes } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { type Budget, cost, valueCost } from '../base/tasks/work.js';
import type { WriteTxn } from '../mvcc/write-txn.js';
import { KeyValue } from '../wire/messages/key-value.js';
import type { PutRequest } from '../wire/messages/kv-requests.js';

const previous = new KeyValue();

/** Returns the replaced `KeyValue`, if there is one and the request asks for it. */
export function executePut(txn: WriteTxn, request: PutRequest, budget: Budget): Bytes | undefined {
  let value = request.value;
  let lease = request.hasLease ? request.lease : noLease;
  let prevKv: Bytes | undefined;
  if (request.prevKv || request.ignoreValue || request.ignoreLease) {
    // Stored bytes never change, but the next write may move them.
    const stored = txn.get(request.key)?.slice();
    if (request.prevKv) prevKv = stored;
    if (stored !== undefined) {
      budget.left -= 2 * valueCost(stored.length);
      previous.decode(stored, 0, stored.length);
      if (request.ignoreValue) value = previous.value;
      if (request.ignoreLease) lease = previous.lease;
    }
  }
  budget.left -= value.length * cost.valueByte;
  txn.put(request.key, value, lease);
  return prevKv;
}
