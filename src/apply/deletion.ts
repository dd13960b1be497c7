/**
 * Deletes the keys that a request names, over as many turns as it takes. If the request asks for the deleted values,
 * they are written into the response.
 *
 *     measure   count the keys and the length of their values, because the response begins with its length
 *     delete    look up, write into the response, and delete a few keys at a time
 */
import type { Bytes } from '../base/bytes.js';
import { type Budget, cost, valueCost, type Work } from '../base/tasks/work.js';
import type { KeyState, KeyVisitor } from '../mvcc/key-index.js';
import type { Store } from '../mvcc/store.js';
import type { WriteTxn } from '../mvcc/write-txn.js';
import type { DeleteRangeRequest } from '../wire/messages/kv-requests.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import { writeDeletedKv } from '../wire/messages/txn-body.js';
import { toIndexEnd } from './compare.js';
import type { ResponseBody } from './response-body.js';

export interface DeletionSize {
  readonly keys: number;
  /** The length of the values as fields of the response. */
  readonly bytes: number;
}

export class Deletion {
  readonly #store: Store;
  readonly #budget: Budget;

  constructor(store: Store, budget: Budget) {
    this.#store = store;
    this.#budget = budget;
  }

  *measure(txn: WriteTxn, { key, rangeEnd }: DeleteRangeRequest): Work<DeletionSize> {
    if (rangeEnd.length === 0) {
      const stored = txn.get(key);
      return stored === undefined ? { keys: 0, bytes: 0 } : { keys: 1, bytes: rangeKvSize(stored.length) };
    }
    let [keys, bytes] = [0, 0];
    const visit: KeyVisitor = (_key, { storedBytes }) => {
      keys++;
      bytes += rangeKvSize(storedBytes);
      return true;
    };
    for (let next: Bytes | undefined = key; next !== undefined;) {
      next = this.#store.visitSome(next, toIndexEnd(rangeEnd), txn.revision, visit, this.#budget);
      if (next !== undefined && this.#budget.left <= 0) yield;
    }
    return { keys, bytes };
  }

  /** Returns how many keys were deleted. Writes the deleted values into `body`, if there is one. */
  *delete(txn: WriteTxn, { key, rangeEnd }: DeleteRangeRequest, body: ResponseBody | undefined): Work<number> {
    if (rangeEnd.length === 0) {
      if (body !== undefined) {
        const stored = txn.get(key);
        if (stored !== undefined) this.#writePrevKv(body, stored);
      }
      this.#budget.left -= cost.change;
      return txn.deleteKey(key);
    }
    const changes = txn.changes;
    txn.countDelete();
    const onDeleted =
      body && ((state: KeyState) => this.#writePrevKv(body, this.#store.getStored(state.main, state.sub)));
    for (let next: Bytes | undefined = key; next !== undefined;) {
      next = txn.deleteSome(next, toIndexEnd(rangeEnd), this.#budget, onDeleted);
      if (next !== undefined && this.#budget.left <= 0) yield;
    }
    return txn.changes - changes;
  }

  #writePrevKv(body: ResponseBody, stored: Bytes): void {
    writeDeletedKv(body.tail, stored);
    body.flush();
    this.#budget.left -= valueCost(stored.length);
  }
}
