/**
 * Applies transactions in three steps:
 *
 *     compare   evaluate all compares first, nested ones on the chosen branches too; none sees the transaction's writes
 *     check     check the chosen operations in order; the first invalid one refuses the whole transaction
 *     execute   run them in order; reads see earlier writes, and all writes share one main revision
 *
 * Each step may take many turns. The chosen operations are kept in a flat list. In it, a nested transaction is followed
 * by its own operations and an 'end'.
 */

import { type Bytes, compareBytes } from '../base/bytes.js';
import { type Budget, cost, valueCost, type Work } from '../base/work.js';
import { workSizes } from '../base/work-sizes.js';
import { KeyState } from '../mvcc/key-index.js';
import { RangeCursor } from '../mvcc/range-cursor.js';
import type { Store } from '../mvcc/store.js';
import type { WriteTxn } from '../mvcc/write-txn.js';
import type { ErrorName } from '../wire/errors.js';
import type { DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { rangeKvSize } from '../wire/messages/kv-responses.js';
import {
  writeNestedHead,
  writeNestedHeader,
  writeOpDeleteRangeHead,
  writeOpEmpty,
  writeOpPut,
  writeOpPutHead,
  writeOpRangeHead,
  writeSucceeded,
} from '../wire/messages/txn-body.js';
import type { RequestOp, TxnRequest } from '../wire/messages/txn-request.js';
import { AnswerBody, type Mark } from './answer-body.js';
import { Comparer, openEnd } from './compare.js';
import { changesKeysOf, deferred, type KeyedOp, type ResponseLimits } from './deferral.js';
import { Deletion } from './deletion.js';
import type { Outcome } from './outcome.js';
import { putIn } from './put.js';

/** The chosen operations, and for each transaction, in the order in which they begin, whether its compares hold. */
interface Chosen {
  readonly ops: (RequestOp | 'end')[];
  readonly held: boolean[];
}

/** What ranges read from: a write transaction or a fixed revision. */
interface Reading {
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
  readonly #body = new AnswerBody();
  /** The newest revision before the transaction, and the compacted revision at that time. */
  #revision = 0;
  #compactedRevision = 0;
  /** Whether a response is built, and its length if it turned out too long. */
  #wanted = true;
  #tooLargeBytes = 0;
  #isReadOnly = false;
  #hasDeferred = false;
  #deferredBytes = 0;
  #ops: Chosen['ops'] = [];
  readonly #limits: ResponseLimits;
  /** The operations checked so far delete all keys from this one on. */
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
   * `wanted` is false if nothing on this member waits for the response. Then it is not built. Without `room`, the
   * transaction is applied all the same, but its outcome is a refusal.
   */
  *write(request: TxnRequest, wanted: boolean, room: boolean): Work<Outcome> {
    const chosen = this.#begin(wanted);
    yield* this.#compare(request, chosen);
    for (let from = 0; from < chosen.ops.length; from += workSizes.checkedOps) {
      const error = this.#check(chosen.ops, from);
      if (error !== undefined) return { kind: 'refused', error, revision: this.#revision };
      if (this.#budget.left <= 0) yield;
    }
    const txn = this.#store.begin();
    yield* this.#execute(chosen, txn, txn);
    const outcome = this.#end(txn.end());
    return room ? outcome : { kind: 'refused', error: 'noSpace', revision: outcome.revision };
  }

  /**
   * Executes a read-only transaction at the newest revision. If it takes more than one turn, the caller must protect
   * that revision from compaction, and keep the bytes of the request. A `largeRead` always takes more than one.
   */
  *read(request: TxnRequest): Work<Outcome> {
    const chosen = this.#begin(true);
    this.#isReadOnly = true;
    yield* this.#compare(request, chosen);
    // Checking a range costs next to nothing, so the budget is not looked at.
    for (let from = 0; from < chosen.ops.length; from += workSizes.checkedOps) {
      const error = this.#check(chosen.ops, from);
      if (error !== undefined) return { kind: 'refused', error, revision: this.#revision };
    }
    let ranges = 0;
    yield* this.#execute(chosen, { revision: this.#revision, countRead: () => ranges++ }, undefined);
    const { counters } = this.#store;
    counters.ranges += ranges;
    if (ranges > 1) counters.txns++;
    return this.#end(this.#revision);
  }

  /** Abandons a read-only transaction. */
  close(): void {
    this.#cursor.close();
  }

  #begin(wanted: boolean): Chosen {
    this.#revision = this.#store.revision;
    this.#compactedRevision = this.#store.compactedRevision;
    this.#wanted = wanted;
    this.#tooLargeBytes = 0;
    this.#deferredBytes = 0;
    this.#isReadOnly = this.#hasDeferred = false;
    this.#deletedFrom = undefined;
    this.#body.reset();
    this.#ops = [];
    return { ops: this.#ops, held: [] };
  }

  #end(revision: number): Outcome {
    if (this.#wanted && this.#hasDeferred) return { kind: 'largeRead', revision, body: this.#body.takePieces() };
    const body = this.#wanted ? this.#body.take() : [];
    if (this.#tooLargeBytes > this.#bytesMax) return { kind: 'tooLarge', revision, bytes: this.#tooLargeBytes };
    if (this.#tooLargeBytes > 0) return { kind: 'refused', error: 'responseExceedsMemory', revision };
    return { kind: 'txn', revision, body };
  }

  /** Whether the response can still be sent with this many more bytes. If not, the response is dropped. */
  #answers(moreBytes: number, isDeferred = false): boolean {
    const bytes = this.#body.bytes + moreBytes;
    if (isDeferred) this.#deferredBytes += moreBytes;
    if (this.#wanted && (bytes > this.#bytesMax || bytes - this.#deferredBytes > this.#limits.responseBytes)) {
      this.#tooLargeBytes = bytes;
      this.#wanted = false;
      this.#body.reset();
    }
    return this.#wanted;
  }

  *#compare(request: TxnRequest, chosen: Chosen): Work<void> {
    let holds = true;
    for (const compare of request.compare) {
      if (compare.rangeEndStart === compare.rangeEndEnd) holds = this.#comparer.ofKey(compare, this.#revision);
      else holds = yield* this.#comparer.ofRange(compare, this.#revision);
      if (this.#budget.left <= 0) yield;
      if (!holds) break;
    }
    chosen.held.push(holds);
    for (const op of holds ? request.success : request.failure) {
      chosen.ops.push(op);
      if (op.kind !== 'txn') continue;
      yield* this.#compare(op, chosen);
      chosen.ops.push('end');
    }
  }

  /** Checks the next operations, beginning at `from`. */
  #check(ops: Chosen['ops'], from: number): ErrorName | undefined {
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
        this.#checkDelete(op);
        return undefined;
      case 'txn':
      case 'empty':
        return undefined;
    }
  }

  /**
   * Unlike a range request, a range in a transaction is refused for any revision below the compacted one, even a
   * negative one.
   */
  #checkRange(revision: number): ErrorName | undefined {
    if (revision === 0) return undefined;
    if (revision > this.#revision) return 'futureRevision';
    return revision < this.#compactedRevision ? 'compacted' : undefined;
  }

  #checkPut(request: PutRequest): ErrorName | undefined {
    if (request.hasLease && !this.#store.leases.has(request.lease)) return 'leaseNotFound';
    if ((request.ignoreValue || request.ignoreLease) && !this.#willBeThere(request.key)) return 'keyNotFound';
    return undefined;
  }

  #checkDelete({ key, rangeEnd }: DeleteRangeRequest): void {
    if (openEnd(rangeEnd) !== undefined) return;
    if (this.#deletedFrom === undefined || compareBytes(key, this.#deletedFrom) < 0) this.#deletedFrom = key;
  }

  /**
   * Whether `key` will exist after the operations checked so far. A valid transaction writes each key only once, with
   * one exception: a deletion with an open end may come before a put of a key that it deletes. In this case, etcd 3.7.5
   * crashes if the put needs the previous value or lease.
   */
  #willBeThere(key: Bytes): boolean {
    if (this.#deletedFrom !== undefined && compareBytes(key, this.#deletedFrom) >= 0) return false;
    this.#budget.left -= cost.key;
    return this.#store.index.find(key, this.#state);
  }

  /** `txn` is undefined in a read-only transaction. Otherwise it is the same object as `reading`. */
  *#execute({ ops, held }: Chosen, reading: Reading, txn: WriteTxn | undefined): Work<void> {
    const body = this.#body;
    writeSucceeded(body.tail, held[0] === true);
    const nested: Mark[] = [];
    let begun = 1;
    for (const op of ops) {
      if (op === 'end') {
        if (this.#wanted) body.close(nested.pop() as Mark, writeNestedHead);
      } else if (op.kind === 'txn') {
        nested.push(body.mark());
        writeNestedHeader(body.tail, held[begun++] === true);
      } else if (op.kind === 'range') {
        reading.countRead();
        if (this.#wanted && !this.#smallRange(op, reading.revision)) yield* this.#range(op, reading.revision);
      } else if (txn !== undefined && op.kind === 'put') this.#put(txn, op);
      else if (txn !== undefined && op.kind === 'deleteRange') yield* this.#deleteRange(txn, op);
      else if (this.#wanted) writeOpEmpty(body.tail);
      body.flush();
      if (this.#budget.left <= 0) yield;
    }
  }

  /** Answers a range if that is cheap. Returns false if the range was only begun. */
  #smallRange(request: RangeRequest, revision: number): boolean {
    const [cursor, { tail }] = [this.#cursor, this.#body];
    // The revision was checked before, and nothing that it needs can be compacted in the meantime.
    cursor.openAt(request, revision);
    if (!cursor.planSome() || cursor.bodyBytes > workSizes.smallTxnRangeBytes || this.#holdsTooMuch(cursor.bodyBytes))
      return false;
    if (!this.#answers(cursor.bodyBytes)) return true;
    writeOpRangeHead(tail, revision, cursor.bodyBytes);
    cursor.write(tail);
    return true;
  }

  #holdsTooMuch(moreBytes: number): boolean {
    return this.#body.bytes + moreBytes > (this.#isReadOnly ? workSizes.heldTxnBytes : this.#limits.heldResponseBytes);
  }

  /** The revision at which the `bytes` that `op` returns are read later. Undefined if they are read now. */
  #deferredAt(op: KeyedOp, bytes: number, revision: number): number | undefined {
    if (!this.#wanted || !this.#holdsTooMuch(bytes)) return undefined;
    if (this.#isReadOnly || (op.kind === 'range' && op.revision > 0)) return revision;
    const at = this.#ops.indexOf(op);
    this.#budget.left -= cost.key * this.#ops.length;
    if (!changesKeysOf(op, this.#ops.slice(0, at))) return this.#revision;
    return changesKeysOf(op, this.#ops.slice(at)) ? undefined : revision;
  }

  #defer(op: KeyedOp, revision: number, bytes: number): void {
    this.#body.defer(deferred(op, revision, bytes));
    this.#hasDeferred = true;
  }

  *#range(request: RangeRequest, revision: number): Work<void> {
    const [cursor, body] = [this.#cursor, this.#body];
    while (!cursor.planSome()) yield;
    const deferredAt = this.#deferredAt(request, cursor.bodyBytes, revision);
    if (!this.#answers(cursor.bodyBytes, deferredAt !== undefined)) return cursor.close();
    writeOpRangeHead(body.tail, revision, cursor.bodyBytes);
    let left = cursor.bodyBytes;
    if (deferredAt !== undefined) {
      cursor.close();
      if (this.#isReadOnly && !this.#hasDeferred) yield;
      return this.#defer(request, deferredAt, left);
    }
    while (!cursor.done) {
      const room = body.room(left);
      const { tail } = body;
      const end = cursor.fill(tail.bytes, tail.at, tail.at + room);
      left -= end - tail.at;
      tail.at = end;
      if (!cursor.done && this.#budget.left <= 0) yield;
    }
  }

  #put(txn: WriteTxn, request: PutRequest): void {
    const prevKv = putIn(txn, request, this.#budget);
    this.#budget.left -= cost.change + valueCost(request.valueEnd - request.valueStart);
    const bytes = prevKv === undefined ? 0 : rangeKvSize(prevKv.length);
    const deferredAt = bytes === 0 ? undefined : this.#deferredAt(request, bytes, txn.revision);
    if (!this.#answers(bytes, deferredAt !== undefined)) return;
    if (deferredAt === undefined) return writeOpPut(this.#body.tail, txn.revision, prevKv);
    writeOpPutHead(this.#body.tail, txn.revision, bytes);
    this.#defer(request, deferredAt, bytes);
  }

  *#deleteRange(txn: WriteTxn, request: DeleteRangeRequest): Work<void> {
    const was = request.prevKv && this.#wanted ? yield* this.#deletion.measure(txn, request) : undefined;
    const deferredAt = was?.keys ? this.#deferredAt(request, was.bytes, txn.revision) : undefined;
    if (was === undefined || !this.#answers(was.bytes, deferredAt !== undefined)) {
      const deleted = yield* this.#deletion.delete(txn, request, undefined);
      if (this.#wanted) writeOpDeleteRangeHead(this.#body.tail, txn.revision, deleted, 0);
      return;
    }
    // The revision that the transaction will have after this deletion.
    const revision = was.keys > 0 ? this.#revision + 1 : txn.revision;
    writeOpDeleteRangeHead(this.#body.tail, revision, was.keys, was.bytes);
    if (deferredAt !== undefined) this.#defer(request, deferredAt, was.bytes);
    yield* this.#deletion.delete(txn, request, deferredAt === undefined ? this.#body : undefined);
  }
}
