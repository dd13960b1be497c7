/**
 * Read-only transactions. They are not proposed. They read this member's state at one revision, which is protected from
 * compaction until they end. A transaction that is too expensive for one turn continues in slices.
 */

import type { KvApplier } from '../apply/kv-applier.js';
import type { Outcome } from '../apply/outcome.js';
import type { TxnApplier } from '../apply/txn.js';
import type { Bytes } from '../base/bytes.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Work } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { atOneRevision } from '../mvcc/one-revision.js';
import type { Store } from '../mvcc/store.js';
import type { Call } from '../wire/grpc/service.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { LargeResponse, type ResponseSlices, untilReserved } from './large-response.js';
import type { Responder } from './responder.js';

export interface ReadTxnDeps {
  readonly store: Store;
  readonly kv: KvApplier;
  readonly taskQueue: TaskQueue;
  readonly responder: Responder;
}

/** Decoding multiplies a transaction's bytes by 30. Its results take about as much again. */
const heldPerRequestByte = 60;
/** The values that it buffers before it defers the rest, under the smallest memory limit. */
const bufferedBytes = 64 << 10;

type Done = (request: TxnRequest, outcome: Outcome) => void;

export function decodeValidTxn(bytes: Bytes): TxnRequest {
  const request = new TxnRequest();
  request.decode(bytes, 0, bytes.length);
  return request;
}

export class ReadTxns {
  readonly #deps: ReadTxnDeps;
  readonly #applier: TxnApplier;
  /** The unused part of this turn's slice. */
  #budgetLeft = 0;
  #budgetTurn = -1;

  constructor(deps: ReadTxnDeps) {
    this.#deps = deps;
    this.#applier = deps.kv.createTxnApplier();
  }

  /**
   * Returns the outcome if it can be computed within this turn, and otherwise undefined. All calls of a turn share one
   * budget, because clients may send many transactions and cancel them at once.
   */
  runNow(request: TxnRequest): Outcome | undefined {
    const { kv, responder } = this.#deps;
    const { budget } = kv;
    const { turns } = responder.member;
    if (turns !== this.#budgetTurn) this.#budgetLeft = workSizes.readCost;
    this.#budgetTurn = turns;
    const costMax = Math.max(workSizes.smallTxnCost, this.#budgetLeft);
    budget.left = costMax;
    const step = this.#applier.read(request).next();
    const spent = costMax - budget.left;
    if (spent > workSizes.smallTxnCost) this.#budgetLeft -= spent;
    if (step.done === true) return step.value;
    this.#applier.close();
    return undefined;
  }

  /** Computes the outcome over many turns. `bytes` must not change before it is done. */
  runLater(call: Call, bytes: Bytes, done: Done): void {
    const { taskQueue } = this.#deps;
    LargeResponse.start(call, this.#readInSlices(call, bytes, done), { taskQueue });
  }

  *#readInSlices(call: Call, bytes: Bytes, done: Done): ResponseSlices {
    let request: TxnRequest;
    let outcome: Outcome;
    try {
      yield;
      yield* untilReserved(call, bufferedBytes + heldPerRequestByte * bytes.length);
      request = decodeValidTxn(bytes);
      outcome = yield* atOneRevision(this.#deps.store, () => this.#read(request), oldestRevisionOf(request));
    } finally {
      // The log of slow calls needs the request's bytes.
      call.state = bytes;
    }
    return void done(request, outcome);
  }

  *#read(request: TxnRequest): Work<Outcome> {
    const { kv } = this.#deps;
    const applier = kv.createTxnApplier();
    const work = applier.read(request);
    try {
      for (; ; yield) {
        kv.budget.renew();
        const step = work.next();
        if (step.done === true) return step.value;
      }
    } finally {
      applier.close();
    }
  }
}

/** The oldest revision that the transaction names, in either branch, or `Infinity`. */
function oldestRevisionOf({ success, failure }: TxnRequest): number {
  let oldest = Number.POSITIVE_INFINITY;
  for (const op of [...success, ...failure]) {
    if (op.kind === 'range' && op.revision > 0) oldest = Math.min(oldest, op.revision);
    else if (op.kind === 'txn') oldest = Math.min(oldest, oldestRevisionOf(op));
  }
  return oldest;
}
