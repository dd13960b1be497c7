/**
 * Applies the requests of the key-value service to the store, with etcd's checks in etcd's order.
 *
 * The outcome depends only on the request and the store, so it is the same on every member. The quota is the exception:
 * a member without space applies the entry like all others, but responds with an error.
 *
 * Expensive requests are applied in slices over several turns. Requests are read in place, so their bytes must not
 * change until the outcome is ready. The outcome itself does not refer to them.
 */

import { Budget, cost, type Work } from '../base/tasks/work.js';
import type { Store } from '../mvcc/store.js';
import type { CompactionRequest, DeleteRangeRequest, PutRequest } from '../wire/messages/kv-requests.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import { writeDeleted } from '../wire/messages/txn-body.js';
import type { TxnRequest } from '../wire/messages/txn-request.js';
import { bufferedBytesOf, deferOp, noResponseLimits } from './deferral.js';
import { Deletion } from './deletion.js';
import { type Outcome, rejected, responseBytesMax } from './outcome.js';
import { executePut } from './put.js';
import { fitsQuota, putCost, txnCost } from './quota.js';
import { ResponseBody } from './response-body.js';
import { TxnApplier } from './txn.js';

export class KvApplier {
  /** The work budget of the current slice, shared by all requests. */
  readonly budget: Budget;
  readonly #store: Store;
  readonly #quotaBytes: number;
  readonly #txn: TxnApplier;
  readonly #deletion: Deletion;
  readonly #body = new ResponseBody();

  /** Only tests set a smaller `bytesMax`. */
  constructor(
    store: Store,
    quotaBytes: number,
    readonly bytesMax = responseBytesMax,
    sliceCost?: number,
    readonly limits = noResponseLimits,
  ) {
    this.budget = new Budget(sliceCost);
    this.#store = store;
    this.#quotaBytes = quotaBytes;
    this.#txn = this.createTxnApplier();
    this.#deletion = new Deletion(store, this.budget);
  }

  /** Creates a `TxnApplier`, which runs one transaction at a time. */
  createTxnApplier(): TxnApplier {
    return new TxnApplier(this.#store, this.budget, this.bytesMax, this.limits);
  }

  put(request: PutRequest): Outcome {
    this.budget.left -= cost.change;
    const hasSpace = this.hasSpace(putCost(request));
    if (request.hasLease && !this.#store.leases.has(request.lease))
      return rejected('leaseNotFound', this.#store.revision);
    if ((request.ignoreValue || request.ignoreLease) && this.#store.get(request.key) === undefined)
      return rejected('keyNotFound', this.#store.revision);
    const txn = this.#store.begin();
    const prevKv = executePut(txn, request, this.budget);
    const revision = txn.end();
    if (hasSpace && prevKv !== undefined && prevKv.length > bufferedBytesOf(this.limits))
      return { kind: 'largeRead', revision, body: [deferOp(request, revision - 1, rangeKvSize(prevKv.length))] };
    return hasSpace ? { kind: 'put', revision, prevKv } : rejected('noSpace', revision);
  }

  /** The response is built only if `hasWaiter`, that is, if a call on this member waits for it. */
  *deleteRange(request: DeleteRangeRequest, hasWaiter = true): Work<Outcome> {
    const txn = this.#store.begin();
    const size = request.prevKv && hasWaiter ? yield* this.#deletion.measure(txn, request) : undefined;
    const isTooLarge = size !== undefined && size.bytes > this.bytesMax;
    const isDeferred = size !== undefined && size.bytes > bufferedBytesOf(this.limits);
    const body = this.#body;
    body.reset();
    if (size !== undefined && !isTooLarge && !isDeferred) {
      writeDeleted(body.tail, size.keys);
      yield* this.#deletion.delete(txn, request, body);
    } else {
      writeDeleted(body.tail, yield* this.#deletion.delete(txn, request, undefined));
    }
    const revision = txn.end();
    if (isTooLarge) return { kind: 'tooLarge', revision, bytes: size.bytes };
    if (isDeferred)
      return { kind: 'largeRead', revision, body: [...body.take(), deferOp(request, revision - 1, size.bytes)] };
    return { kind: 'deleteRange', revision, body: body.take() };
  }

  txn(request: TxnRequest, hasWaiter = true): Work<Outcome> {
    return this.#txn.write(request, hasWaiter, this.hasSpace(txnCost(request)));
  }

  compaction(request: CompactionRequest, nowMs: number): Outcome {
    const error = this.#store.compactor.schedule(request.revision, nowMs);
    if (error !== undefined) return rejected(error, this.#store.revision);
    return { kind: 'compaction', revision: this.#store.revision, compacted: request.revision };
  }

  /** Whether a request with this cost fits into the quota. Compacted data does not count. */
  hasSpace(cost: number): boolean {
    if (this.#quotaBytes === Number.POSITIVE_INFINITY) return true;
    const { values } = this.#store;
    // If necessary, drop the views that snapshot downloads hold. Writes take priority, and a download can be retried.
    return fitsQuota(cost, values.sizeBytes(), this.#quotaBytes) || values.shrinkBelow(this.#quotaBytes - cost);
  }
}
