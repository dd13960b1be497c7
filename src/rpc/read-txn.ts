/**
 * Read-only transactions. They are not proposed. They read this member's state at one revision, which is protected from
 * compaction until they end. A transaction that is too expensive for one turn continues in slices.
 */

import type { KvApplier } from '../apply/kv-applier.js';
import type { Outcome } from '../apply/outcome.js';
import type { TxnApplier } from '../apply/txn.js';
import type { BackgroundTask, TaskQueue } from '../base/task-queue.js';
import type { Usage } from '../base/usage.js';
import { sliceCost, type Work } from '../base/work.js';
import type { Pinned } from '../mvcc/pins.js';
import type { Store } from '../mvcc/store.js';
import type { Call } from '../wire/grpc/service.js';
import type { TxnRequest } from '../wire/messages/txn-request.js';
import { type Answers, refuse } from './answers.js';

export interface ReadTxnParts {
  readonly store: Store;
  readonly kv: KvApplier;
  readonly taskQueue: TaskQueue;
  readonly answers: Answers;
}

/**
 * A transaction that costs no more than this always runs within its call. All more expensive ones share one slice per
 * turn.
 */
const smallCost = 200;

export class ReadTxns {
  readonly #parts: ReadTxnParts;
  readonly #applier: TxnApplier;
  /** The unused part of this turn's slice. */
  #left = 0;
  #turns = -1;

  constructor(parts: ReadTxnParts) {
    this.#parts = parts;
    this.#applier = parts.kv.txnApplier();
  }

  /**
   * Returns the outcome if it can be computed within this turn, and otherwise undefined. All calls of a turn share one
   * budget, because clients may send many transactions and cancel them at once.
   */
  runNow(request: TxnRequest): Outcome | undefined {
    const { kv, answers } = this.#parts;
    const { budget } = kv;
    const { turns } = answers.member;
    if (turns !== this.#turns) this.#left = sliceCost;
    this.#turns = turns;
    const mayCost = Math.max(smallCost, this.#left);
    budget.left = mayCost;
    const step = this.#applier.read(request).next();
    const spent = mayCost - budget.left;
    if (spent > smallCost) this.#left -= spent;
    if (step.done === true) return step.value;
    this.#applier.close();
    return undefined;
  }

  /** Computes the outcome over many turns. The bytes of `request` must not change before it is done. */
  runLater(call: Call, request: TxnRequest, done: (outcome: Outcome) => void): void {
    const { kv, taskQueue } = this.#parts;
    const applier = kv.txnApplier();
    const pinnedRevision = oldestRead(request, this.#parts.store.revision);
    taskQueue.wake(new LargeReadTxn(call, applier, { work: applier.read(request), pinnedRevision, done }, this.#parts));
  }
}

export class LargeReadTxn implements BackgroundTask, Pinned {
  readonly pinnedRevision: number;
  readonly usage: Usage | undefined;
  readonly #call: Call;
  readonly #work: Work<Outcome>;
  readonly #applier: TxnApplier;
  readonly #parts: ReadTxnParts;
  readonly #done: (outcome: Outcome) => void;
  /**
   * The request's bytes. They return to the call at the end, because the message about slow calls is made from them.
   */
  readonly #kept: unknown;
  #lost = false;
  progress = 0;

  constructor(
    call: Call,
    applier: TxnApplier,
    reading: {
      readonly work: Work<Outcome>;
      readonly pinnedRevision: number;
      readonly done: (outcome: Outcome) => void;
    },
    parts: ReadTxnParts,
  ) {
    this.#call = call;
    this.usage = call.usage;
    this.#work = reading.work;
    this.#applier = applier;
    this.#parts = parts;
    this.#done = reading.done;
    this.pinnedRevision = reading.pinnedRevision;
    parts.store.pins.add(this);
    this.#kept = call.state;
    call.state = this;
  }

  lose(): void {
    this.#lost = true;
  }

  /** The client canceled the call. */
  drop(): void {
    this.#end();
    this.#parts.taskQueue.remove(this);
  }

  step(): number {
    if (this.#lost || this.#call.ended) {
      this.#end();
      refuse(this.#call, 'compacted');
      return Number.POSITIVE_INFINITY;
    }
    this.progress++;
    this.#parts.kv.budget.renew();
    const step = this.#work.next();
    if (step.done !== true) return 0;
    this.#end();
    this.#done(step.value);
    return Number.POSITIVE_INFINITY;
  }

  #end(): void {
    this.#applier.close();
    this.#call.state = this.#kept;
    this.#parts.store.pins.remove(this);
  }
}

/** The oldest revision that the transaction may read, in either branch. */
function oldestRead({ success, failure }: TxnRequest, newest: number): number {
  let oldest = newest;
  for (const op of [...success, ...failure]) {
    if (op.kind === 'range' && op.revision > 0) oldest = Math.min(oldest, op.revision);
    else if (op.kind === 'txn') oldest = Math.min(oldest, oldestRead(op, newest));
  }
  return oldest;
}
