/** Transactions: conditional operations that are applied atomically. */
import type { Init } from '../../base/message-table.js';
import { kvService, type RequestOp, type ResponseOp, type TxnRequest, type TxnResponse } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { sharedDeadline } from '../time-limit.js';
import type { Comparison } from './comparison.js';
import type { Operation } from './operation.js';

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
 * A transaction can be nested as an operation of another.
 */
export class Txn<Then extends Operations = [], Else extends Operations = []>
  implements Operation<TxnResult<Then, Else>>
{
  readonly #caller: Caller;
  readonly #compare: readonly Comparison[];
  readonly #then: Then;
  readonly #else: Else;

  constructor(caller: Caller, compare: readonly Comparison[], then: Then, otherwise: Else) {
    this.#caller = caller;
    this.#compare = compare;
    this.#then = then;
    this.#else = otherwise;
  }

  /** Adds conditions. All of them must hold. */
  if(...conditions: readonly Comparison[]): Txn<Then, Else> {
    return new Txn(this.#caller, [...this.#compare, ...conditions], this.#then, this.#else);
  }

  /** Sets the operations to run if all conditions hold, or if there are no conditions. */
  // biome-ignore lint/suspicious/noThenProperty: the compiler rejects awaiting it, as operations are not callbacks.
  then<Next extends Operations>(...operations: Next): Txn<Next, Else> {
    const [, reject] = operations as readonly unknown[];
    if (typeof reject === 'function') reject(new TypeError('a transaction was awaited without commit()'));
    return new Txn(this.#caller, this.#compare, operations, this.#else);
  }

  /** Sets the operations to run if any condition fails. */
  else<Next extends Operations>(...operations: Next): Txn<Then, Next> {
    return new Txn(this.#caller, this.#compare, this.#then, operations);
  }

  async commit(options?: CallOptions): Promise<TxnResult<Then, Else>> {
    if (this.prepare !== undefined) {
      const remaining = sharedDeadline(options ?? {});
      const branches = await this.#prepareBranches({ ...remaining() });
      return new Txn(this.#caller, this.#compare, ...branches).commit(remaining());
    }
    const response = await this.#caller.call(kvService.txn, this.#message(), options);
    return this.#result(response, response.header?.revision ?? 0);
  }

  /** @internal */
  get prepare(): Operation<TxnResult<Then, Else>>['prepare'] {
    const needsRead = ({ prepare }: Operation<unknown>) => prepare !== undefined;
    if (!this.#then.some(needsRead) && !this.#else.some(needsRead)) return undefined;
    return async (options) => {
      const txn = new Txn(this.#caller, this.#compare, ...(await this.#prepareBranches(options)));
      return { request: txn.request, result: txn.result.bind(txn) };
    };
  }

  async #prepareBranches(options: CallOptions): Promise<[Then, Else]> {
    const prepared = async (branch: Operations) => {
      // Await only the results of `prepare`, because a promise would call the `then` of a nested transaction.
      const replacements = await Promise.all(branch.map((operation) => operation.prepare?.(options)));
      return branch.map((operation, at) => replacements[at] ?? operation);
    };
    return (await Promise.all([prepared(this.#then), prepared(this.#else)])) as unknown as [Then, Else];
  }

  get request(): Init<RequestOp> {
    return { requestTxn: this.#message() };
  }

  result({ responseTxn }: ResponseOp, revision: number): TxnResult<Then, Else> {
    return this.#result(responseTxn as TxnResponse, revision);
  }

  #message(): Init<TxnRequest> {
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
