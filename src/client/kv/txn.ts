/** Transactions: conditional operations that are applied atomically. */
import type { Init } from '../../base/message-table.js';
import type { RequestOp, ResponseOp, TxnRequest, TxnResponse } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { untilCommitted } from '../commit/attempt.js';
import { type Branches, Commit, hasDerived } from '../commit/plan.js';
import { checkCommitOptions, selections } from '../mistyped-options.js';
import type { ClientParts } from '../parts.js';
import type { Comparison } from './comparison.js';
import { operationsOf, type PendingPut, sendTxn } from './expiring-put.js';
import type { Operation } from './operation.js';
import type { PutOptions, ReadOptions, TtlOptions } from './requests.js';
import { TxnStep } from './txn-step.js';

type Operations = readonly Operation<unknown>[];

/** The result of each operation, in order. */
export type Results<Done extends Operations> = {
  readonly [At in keyof Done]: Done[At] extends Operation<infer Result> ? Result : never;
};

/** `succeeded` indicates whether all conditions held, and therefore which branch the results belong to. */
export type TxnResult<Then extends Operations, Else extends Operations> =
  | { readonly succeeded: true; readonly results: Results<Then>; readonly revision: number }
  | { readonly succeeded: false; readonly results: Results<Else>; readonly revision: number };

/**
 * A transaction. Nothing is sent until `commit`, which applies all operations atomically in one revision:
 *
 *     const { succeeded } = await etcd
 *       .txn()
 *       .if(etcd.at('stock').value.equals('1'))
 *       .then(etcd.at('stock').put('0'), etcd.at('sold').put('1'))
 *       .commit();
 *
 * `if`, `then` and `else` each return a new transaction, so several transactions can share a start. Keep the result,
 * as in `txn = txn.if(condition)`: `commit` throws a `TypeError` while another step from the same start is unused. So
 * build each of those transactions just before you commit it, or commit them all at once.
 *
 * A transaction can be nested as an operation of another.
 */
export class Txn<Then extends Operations = [], Else extends Operations = []>
  implements Operation<TxnResult<Then, Else>>
{
  readonly #parts: ClientParts;
  readonly #compare: readonly Comparison[];
  readonly #then: Then;
  readonly #else: Else;
  readonly #branches: Branches;
  #step = new TxnStep();

  static {
    // A method is looked up before its arguments are evaluated, which may throw or await.
    for (const name of ['if', 'then', 'else', 'commit'] as const) {
      const method = Txn.prototype[name];
      Object.defineProperty(Txn.prototype, name, {
        get(this: object) {
          if (#step in this) this.#step.markContinued();
          return method;
        },
        set(this: object, value: unknown) {
          Object.defineProperty(this, name, { value, writable: true, configurable: true });
        },
      });
    }
  }

  constructor(parts: ClientParts, compare: readonly Comparison[], then: Then, otherwise: Else) {
    this.#parts = parts;
    this.#compare = compare;
    this.#then = then;
    this.#else = otherwise;
    this.#branches = { conditions: compare, success: then, failure: otherwise };
  }

  /** Returns a transaction that also has these conditions. All of them must hold. */
  if(...conditions: readonly Comparison[]): Txn<Then, Else> {
    if (!conditions.every((condition) => condition?.compare !== undefined))
      throw new TypeError("if takes conditions, such as etcd.at('key').version.equals(0), as separate arguments");
    return this.#next('if', new Txn(this.#parts, [...this.#compare, ...conditions], this.#then, this.#else));
  }

  /** Returns a transaction that also runs these operations if all conditions hold, or if there are no conditions. */
  // biome-ignore lint/suspicious/noThenProperty: the compiler rejects awaiting it, as operations are not callbacks.
  then<Next extends Operations>(...operations: Next): Txn<[...Then, ...Next], Else> {
    if (typeof operations[1] === 'function') throw new TypeError('a transaction was awaited without commit()');
    Txn.#adopt('then', operations);
    const all: [...Then, ...Next] = [...this.#then, ...operations];
    return this.#next('then', new Txn(this.#parts, this.#compare, all, this.#else));
  }

  /** Returns a transaction that also runs these operations if any condition fails. */
  else<Next extends Operations>(...operations: Next): Txn<Then, [...Else, ...Next]> {
    Txn.#adopt('else', operations);
    const all: [...Else, ...Next] = [...this.#else, ...operations];
    return this.#next('else', new Txn(this.#parts, this.#compare, this.#then, all));
  }

  static #adopt(method: string, operations: Operations): void {
    for (const operation of operations) {
      if (typeof operation?.result !== 'function')
        throw new TypeError(`${method} takes operations, such as etcd.at('key').put(value), as separate arguments`);
      if (operation instanceof Txn) operation.#step.markUsed();
    }
  }

  #next<A extends Operations, B extends Operations>(method: string, next: Txn<A, B>): Txn<A, B> {
    next.#step = this.#step.next(method);
    return next;
  }

  /**
   * Sends the transaction. You can commit it again.
   *
   * Writes of indexed records and the results of `adding` depend on reads. The client makes those first, and starts over
   * if another write comes between. The timeout covers all of that, and only your conditions decide `succeeded`.
   */
  async commit(options: CallOptions = {}): Promise<TxnResult<Then, Else>> {
    this.#step.markUsed();
    this.checkOptions(options);
    // The missing step may be another branch that is committed in the same tick, as with `Promise.all`.
    if (this.#step.hasLooseEnds) await undefined;
    if (hasDerived(this.branches)) {
      const commit = new Commit(this.#branches);
      return (await untilCommitted(this.#parts, options, (attempt) => commit.run(attempt))) as TxnResult<Then, Else>;
    }
    const response = await sendTxn(this.#parts, this.#message(), options);
    return this.#result(response, response.header?.revision ?? 0);
  }

  /** Throws if `commit` would ignore one of these options. @internal */
  checkOptions(options: CallOptions): void {
    checkCommitOptions(options);
    this.rejectMisplaced(options);
  }

  /** @internal */
  rejectMisplaced(options: CallOptions): void {
    for (const operation of [...this.#then, ...this.#else])
      if (operation.rejectMisplaced !== undefined) operation.rejectMisplaced(options);
      else if (operation.derivation === undefined || operation.like !== undefined)
        rejectMisplacedOptions((operation.like ?? operation).request, options);
  }

  /** @internal */
  get branches(): Branches {
    this.#checkSteps();
    return this.#branches;
  }

  get request(): Init<RequestOp> {
    this.#step.markUsed();
    return { requestTxn: this.#message() };
  }

  result({ responseTxn }: ResponseOp, revision: number): TxnResult<Then, Else> {
    return this.#result(responseTxn as TxnResponse, revision);
  }

  #checkSteps(): void {
    const { lostMethod } = this.#step;
    if (lostMethod !== undefined)
      throw new TypeError(
        `the result of ${lostMethod}() was not used: it returns a new transaction, so write txn = txn.${lostMethod}(...)`,
      );
  }

  #message(): Init<TxnRequest> {
    this.#checkSteps();
    return {
      compare: this.#compare.map(({ compare }) => compare),
      success: this.#then.map(({ request }) => request),
      failure: this.#else.map(({ request }) => request),
    };
  }

  #result({ succeeded, responses }: TxnResponse, revision: number): TxnResult<Then, Else> {
    const operations = succeeded ? this.#then : this.#else;
    const results = operations.map((operation, at) => operation.result(responses[at] as ResponseOp, revision));
    return { succeeded, results, revision } as unknown as TxnResult<Then, Else>;
  }
}

/**
 * Rejects an option that was passed to the whole transaction instead of its operations. It is accepted if they have it
 * too, because one object may be passed to both.
 */
function rejectMisplacedOptions(
  request: Init<RequestOp>,
  options: CallOptions & PutOptions & TtlOptions & ReadOptions,
) {
  const rejectIfLacked = (name: string, lacks: (operation: Init<RequestOp>) => boolean | undefined) => {
    if (Reflect.get(options, name) && operationsOf({ success: [request] }).some(lacks))
      throw new TypeError(`a transaction has no option '${name}': pass it to each operation`);
  };
  for (const name of ['ttlSeconds', 'lease', 'ignoreLease'] as const) rejectIfLacked(name, lacksLease);
  rejectIfLacked('ignoreValue', ({ requestPut }) => requestPut && !requestPut.ignoreValue);
  rejectIfLacked('previous', ({ requestPut, requestDeleteRange: write = requestPut }) => write && !write.prevKv);
  rejectIfLacked('revision', ({ requestRange }) => requestRange?.revision === undefined);
  for (const name of selections)
    rejectIfLacked(name, ({ requestDeleteRange }) => Boolean(requestDeleteRange?.rangeEnd?.length));
}

function lacksLease({ requestPut }: Init<RequestOp>): boolean {
  const put: PendingPut | undefined = requestPut;
  return put !== undefined && put.lease === undefined && put.ttlSeconds === undefined && !put.ignoreLease;
}
