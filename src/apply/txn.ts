/**
 * Applies transactions in three steps:
 *
 *     compare   evaluate all compares first, nested ones on the chosen branches too; none sees the transaction's writes
 *     check     check the chosen operations in order; the first invalid one rejects the transaction
 *     execute   run them in order; reads see earlier writes, and all writes share one main revision
 *
 * Each step may take many turns. The chosen operations are kept in a flat list. In it, a nested transaction is followed
 * by its own operations and an 'end'.
 */

import { type Bytes, compareBytes } from '../base/bytes.js';
import { type Budget, cost, valueCost, type Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { KeyState } from '../mvcc/key-index.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';
import type { WriteTxn } from '../mvcc/write-txn.js';
import type { ErrorName } from '../wire/errors.js';
import type { DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import {
  writeNestedHeader,
  writeOpDeleteRangeHead,
  writeOpEmpty,
  writeOpPut,
  writeOpPutHead,
  writeOpRangeHead,
  writeOpTxnHead,
  writeSucceeded,
} from '../wire/messages/txn-body.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';
import { Comparer, toIndexEnd } from './compare.js';
import {
  bufferedBytesOf,
  deferOp,
  findOverlaps,
  isWorthDeferring,
  type KeyedOp,
  type Overlaps,
  type ResponseLimits,
} from './deferral.js';
import { Deletion } from './deletion.js';
import type { Outcome } from './outcome.js';
import { executePut } from './put.js';
import { type BodyPosition, ResponseBody } from './response-body.js';

/** The operations of the chosen branches, and the compare result of each (nested) transaction, in preorder. */
interface TxnPath {
  readonly ops: (RequestOp | 'end')[];
  readonly succeeded: boolean[];
}

/** What ranges read from: a write transaction or a fixed revision. */
interface ReadSource {
  readonly revision: number;
  countRead(): void;
}

export class TxnApplier {
  readonly #store: Store;
  readonly #budget: Budget;
  readonly #bytesMax: number;
  readonly #comparer: Comparer;
  readonly #deletion: Deletion;
  readonly #cursor: RangeCursor;
  readonly #body = new ResponseBody();
  /** The newest revision before the transaction, and the compacted revision at that time. */
  #revision = 0;
  #compactedRevision = 0;
  /** False if nobody waits for the response, or if it was dropped at the size `#tooLargeBytes`. */
  #needsBody = true;
  #tooLargeBytes = 0;
  #isReadOnly = false;
  #hasDeferred = false;
  #deferredBytes = 0;
  #ops: TxnPath['ops'] = [];
  /** The position in `#ops` of the operation that is being executed. */
  #at = 0;
  /** Computed when the first result is to be deferred. */
  #overlaps: Overlaps | undefined;
  readonly #limits: ResponseLimits;
  /** The lowest start key of the open-ended deletes checked so far. */
  #deletedFrom: Bytes | undefined;
  readonly #state = new KeyState();

  constructor(store: Store, budget: Budget, bytesMax: number, limits: ResponseLimits) {
    this.#limits = limits;
    this.#store = store;
    this.#budget = budget;
    this.#bytesMax = bytesMax;
    this.#comparer = new Comparer(store, budget);
    this.#deletion = new Deletion(store, budget);
    this.#cursor = new RangeCursor(store, budget);
  }

  /**
   * Applies a transaction. Builds the response only if `hasWaiter`. If `hasSpace` is false, the transaction is still
   * applied, but returns an error.
   */
  *write(request: TxnRequest, hasWaiter: boolean, hasSpace: boolean): Work<Outcome> {
    const path = this.#reset(hasWaiter);
    yield* this.#compare(request, path);
    for (let from = 0; from < path.ops.length; from += workSizes.checkedOps) {
      const error = this.#check(path.ops, from);
      if (error !== undefined) return { kind: 'rejected', error, revision: this.#revision };
      if (this.#budget.left <= 0) yield;
    }
    const txn = this.#store.begin();
    yield* this.#execute(path, txn, txn);
    const outcome = this.#end(txn.end());
    return hasSpace ? outcome : { kind: 'rejected', error: 'noSpace', revision: outcome.revision };
  }

  /**
   * Executes a read-only transaction at the newest revision. If it takes more than one turn, the caller must protect
   * that revision from compaction, and keep the bytes of the request. A `largeRead` always takes several turns.
   */
  *read(request: TxnRequest): Work<Outcome> {
    const path = this.#reset(true);
    this.#isReadOnly = true;
    yield* this.#compare(request, path);
    // Checking a range costs next to nothing, so the budget is ignored.
    for (let from = 0; from < path.ops.length; from += workSizes.checkedOps) {
      const error = this.#check(path.ops, from);
      if (error !== undefined) return { kind: 'rejected', error, revision: this.#revision };
    }
    let ranges = 0;
    yield* this.#execute(path, { revision: this.#revision, countRead: () => ranges++ }, undefined);
    const { counters } = this.#store;
    counters.ranges += ranges;
    if (ranges > 1) counters.txns++;
    return this.#end(this.#revision);
  }

  /** Abandons a read-only transaction. */
  close(): void {
    this.#cursor.close();
  }

  #reset(hasWaiter: boolean): TxnPath {
    this.#revision = this.#store.revision;
    this.#compactedRevision = this.#store.compactedRevision;
    this.#needsBody = hasWaiter;
    this.#tooLargeBytes = 0;
    this.#deferredBytes = 0;
    this.#isReadOnly = this.#hasDeferred = false;
    this.#deletedFrom = undefined;
    this.#body.reset();
    this.#ops = [];
    this.#overlaps = undefined;
    return { ops: this.#ops, succeeded: [] };
  }

  #end(revision: number): Outcome {
    if (this.#needsBody && this.#hasDeferred) return { kind: 'largeRead', revision, body: this.#body.takePieces() };
    const body = this.#needsBody ? this.#body.take() : [];
    if (this.#tooLargeBytes > this.#bytesMax) return { kind: 'tooLarge', revision, bytes: this.#tooLargeBytes };
    if (this.#tooLargeBytes > 0) return { kind: 'rejected', error: 'responseExceedsMemory', revision };
    return { kind: 'txn', revision, body };
  }

  /** Whether the response can still be sent with this many more bytes. If not, the response is dropped. */
  #fitsResponse(moreBytes: number, isDeferred = false): boolean {
    const bytes = this.#body.bytes + moreBytes;
    if (isDeferred) this.#deferredBytes += moreBytes;
    if (this.#needsBody && (bytes > this.#bytesMax || bytes - this.#deferredBytes > this.#limits.responseBytes)) {
      this.#tooLargeBytes = bytes;
      this.#needsBody = false;
      this.#body.reset();
    }
    return this.#needsBody;
  }

  *#compare(request: TxnRequest, path: TxnPath): Work<void> {
    let holds = true;
    for (const compare of request.compare) {
      if (compare.rangeEndStart === compare.rangeEndEnd) holds = this.#comparer.evaluateKey(compare, this.#revision);
      else holds = yield* this.#comparer.evaluateRange(compare, this.#revision);
      if (this.#budget.left <= 0) yield;
      if (!holds) break;
    }
    path.succeeded.push(holds);
    for (const op of holds ? request.success : request.failure) {
      path.ops.push(op);
      if (op.kind !== 'txn') continue;
      yield* this.#compare(op, path);
      path.ops.push('end');
    }
  }

  /** Checks the next operations, beginning at `from`. */
  #check(ops: TxnPath['ops'], from: number): ErrorName | undefined {
    const end = Math.min(ops.length, from + workSizes.checkedOps);
    for (let at = from; at < end; at++) {
      const op = ops[at] as RequestOp | 'end';
      const error = op === 'end' ? undefined : this.#checkOp(op);
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #checkOp(op: RequestOp): ErrorName | undefined {
    switch (op.kind) {
      case 'range':
        return this.#checkRange(op.revision);
      case 'put':
        return this.#checkPut(op);
      case 'deleteRange':
        this.#trackOpenDelete(op);
        return undefined;
      case 'txn':
      case 'empty':
        return undefined;
    }
  }

  /** Checks a range's revision. Unlike in a standalone Range, a negative revision can fail as compacted. */
  #checkRange(revision: number): ErrorName | undefined {
    if (revision === 0) return undefined;
    if (revision > this.#revision) return 'futureRevision';
    return revision < this.#compactedRevision ? 'compacted' : undefined;
  }

  #checkPut(request: PutRequest): ErrorName | undefined {
    if (request.hasLease && !this.#store.leases.has(request.lease)) return 'leaseNotFound';
    if ((request.ignoreValue || request.ignoreLease) && !this.#willExist(request.key)) return 'keyNotFound';
    return undefined;
  }

  #trackOpenDelete({ key, rangeEnd }: DeleteRangeRequest): void {
    if (toIndexEnd(rangeEnd) !== undefined) return;
    if (this.#deletedFrom === undefined || compareBytes(key, this.#deletedFrom) < 0) this.#deletedFrom = key;
  }

  /**
   * Whether `key` will exist after the operations checked so far. A valid transaction writes each key only once, with
   * one exception: a deletion with an open end may come before a put of a key that it deletes. In this case, etcd 3.7.5
   * crashes if the put needs the previous value or lease.
   */
  #willExist(key: Bytes): boolean {
    if (this.#deletedFrom !== undefined && compareBytes(key, this.#deletedFrom) >= 0) return false;
    this.#budget.left -= cost.key;
    return this.#store.index.find(key, this.#state);
  }

  /** `txn` is undefined in a read-only transaction. Otherwise it is the same object as `source`. */
  *#execute({ ops, succeeded }: TxnPath, source: ReadSource, txn: WriteTxn | undefined): Work<void> {
    const body = this.#body;
    writeSucceeded(body.tail, succeeded[0] === true);
    const nested: BodyPosition[] = [];
    let txnCount = 1;
    for (this.#at = 0; this.#at < ops.length; this.#at++) {
      const op = ops[this.#at] as RequestOp | 'end';
      if (op === 'end') {
        if (this.#needsBody) body.close(nested.pop() as BodyPosition, writeOpTxnHead);
      } else if (op.kind === 'txn') {
        nested.push(body.position());
        writeNestedHeader(body.tail, succeeded[txnCount++] === true);
      } else if (op.kind === 'range') {
        source.countRead();
        if (this.#needsBody && !this.#trySmallRange(op, source.revision)) yield* this.#range(op, source.revision);
      } else if (txn !== undefined && op.kind === 'put') {
        const prevKv = this.#put(txn, op);
        if (prevKv !== undefined) yield* this.#returnPrevKv(op, prevKv, txn.revision);
      } else if (txn !== undefined && op.kind === 'deleteRange') yield* this.#deleteRange(txn, op);
      else if (this.#needsBody) writeOpEmpty(body.tail);
      body.flush();
      if (this.#budget.left <= 0) yield;
    }
  }

  /** Executes a range if that is cheap. Otherwise returns false, and leaves the cursor open for `#range`. */
  #trySmallRange(request: RangeRequest, revision: number): boolean {
    const [cursor, { tail }] = [this.#cursor, this.#body];
    // The revision was checked before, and nothing that it needs can be compacted in the meantime.
    cursor.openAt(request, revision);
    if (!cursor.planSome() || cursor.bodyBytes > workSizes.smallTxnRangeBytes || this.#exceedsBuffer(cursor.bodyBytes))
      return false;
    if (!this.#fitsResponse(cursor.bodyBytes)) return true;
    writeOpRangeHead(tail, revision, cursor.bodyBytes);
    cursor.write(tail);
    return true;
  }

  #exceedsBuffer(moreBytes: number): boolean {
    return (
      isWorthDeferring(moreBytes, this.#limits) &&
      this.#body.bytes + moreBytes > (this.#isReadOnly ? workSizes.bufferedTxnBytes : bufferedBytesOf(this.#limits))
    );
  }

  /** Returns the revision for a deferred read of the result of `op`, or undefined if it must be read now. */
  *#deferredAt(op: KeyedOp, bytes: number, revision: number): Work<number | undefined> {
    if (!this.#needsBody || !this.#exceedsBuffer(bytes)) return undefined;
    if (this.#isReadOnly || (op.kind === 'range' && op.revision > 0)) return revision;
    this.#overlaps ??= yield* findOverlaps(this.#ops, this.#budget);
    if (this.#overlaps.before[this.#at] === 0) return this.#revision;
    return this.#overlaps.after[this.#at] === 0 ? revision : undefined;
  }

  #defer(op: KeyedOp, revision: number, bytes: number): void {
    this.#body.defer(deferOp(op, revision, bytes));
    this.#hasDeferred = true;
  }

  *#range(request: RangeRequest, revision: number): Work<void> {
    const [cursor, body] = [this.#cursor, this.#body];
    while (!cursor.planSome()) yield;
    const deferredAt = yield* this.#deferredAt(request, cursor.bodyBytes, revision);
    if (!this.#fitsResponse(cursor.bodyBytes, deferredAt !== undefined)) return cursor.close();
    writeOpRangeHead(body.tail, revision, cursor.bodyBytes);
    let left = cursor.bodyBytes;
    if (deferredAt !== undefined) {
      cursor.close();
      if (this.#isReadOnly && !this.#hasDeferred) yield;
      return this.#defer(request, deferredAt, left);
    }
    while (!cursor.done) {
      const length = body.reserve(left);
      const { tail } = body;
      const end = cursor.fill(tail.bytes, tail.at, tail.at + length);
      left -= end - tail.at;
      tail.at = end;
      if (!cursor.done && this.#budget.left <= 0) yield;
    }
  }

  /** Executes a put and writes its response, unless that may have to be deferred. Then it returns the previous pair. */
  #put(txn: WriteTxn, request: PutRequest): Bytes | undefined {
    const prevKv = executePut(txn, request, this.#budget);
    this.#budget.left -= cost.change + valueCost(request.valueEnd - request.valueStart);
    const bytes = prevKv === undefined ? 0 : rangeKvSize(prevKv.length);
    if (bytes > 0 && this.#needsBody && this.#exceedsBuffer(bytes)) return prevKv;
    if (this.#fitsResponse(bytes)) writeOpPut(this.#body.tail, txn.revision, prevKv);
    return undefined;
  }

  *#returnPrevKv(request: PutRequest, prevKv: Bytes, revision: number): Work<void> {
    const bytes = rangeKvSize(prevKv.length);
    const deferredAt = yield* this.#deferredAt(request, bytes, revision);
    if (!this.#fitsResponse(bytes, deferredAt !== undefined)) return;
    if (deferredAt === undefined) return writeOpPut(this.#body.tail, revision, prevKv);
    writeOpPutHead(this.#body.tail, revision, bytes);
    this.#defer(request, deferredAt, bytes);
  }

  *#deleteRange(txn: WriteTxn, request: DeleteRangeRequest): Work<void> {
    const size = request.prevKv && this.#needsBody ? yield* this.#deletion.measure(txn, request) : undefined;
    const deferredAt = size?.keys ? yield* this.#deferredAt(request, size.bytes, txn.revision) : undefined;
    if (size === undefined || !this.#fitsResponse(size.bytes, deferredAt !== undefined)) {
      const deleted = yield* this.#deletion.delete(txn, request, undefined);
      if (this.#needsBody) writeOpDeleteRangeHead(this.#body.tail, txn.revision, deleted, 0);
      return;
    }
    // The revision that the transaction will have after this deletion.
    const revision = size.keys > 0 ? this.#revision + 1 : txn.revision;
    writeOpDeleteRangeHead(this.#body.tail, revision, size.keys, size.bytes);
    if (deferredAt !== undefined) this.#defer(request, deferredAt, size.bytes);
    yield* this.#deletion.delete(txn, request, deferredAt === undefined ? this.#body : undefined);
  }
}
