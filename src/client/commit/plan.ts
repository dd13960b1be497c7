/**
 * Commits a transaction that has derived operations.
 *
 * What an operation comes to can depend on which others run: two additions to a counter merge, and two records can
 * swap a unique value. So the client finds the path, which is the outcome of each condition around such an operation.
 * It plans only for that path, and sends one transaction that does nothing unless the path and the guards still hold:
 *
 *     if (conditions that were false) {} else { if (conditions that were true, guards) { operations } }
 *
 * It guesses the path, and checks the guess while it plans, so that a right guess costs no round trip.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Init } from '../../base/message-table.js';
import { kvService, type RequestOp, type ResponseOp, type TxnRequest, type TxnResponse } from '../../gen/api.js';
import { EtcdError } from '../errors.js';
import type { Comparison } from '../kv/comparison.js';
import type { Operation } from '../kv/operation.js';
import { type Attempt, conflict, type OrConflict } from './attempt.js';
import type { Derivation, Planned } from './derived-operation.js';

type Operations = readonly Operation<unknown>[];

/** The parts of a transaction. */
export interface Branches {
  readonly conditions: readonly Comparison[];
  readonly success: Operations;
  readonly failure: Operations;
}

export interface Outcome {
  readonly succeeded: boolean;
  readonly results: readonly unknown[];
  readonly revision: number;
}

/** The requests for some operations, and how to decode their responses. */
interface Compiled<Result> {
  readonly requests: readonly Init<RequestOp>[];
  result(responses: readonly ResponseOp[], revision: number): Result;
}

const has = ({ success, failure }: Branches, test: (derivation: Derivation) => boolean): boolean =>
  [...success, ...failure].some(({ derivation, branches }) =>
    derivation ? test(derivation) : branches !== undefined && has(branches, test),
  );

export const hasDerived = (branches: Branches): boolean => has(branches, () => true);

/** Whether the client chooses the branch, rather than the cluster. */
const isOnPath = (branches: Branches) => branches.conditions.length === 0 || has(branches, (it) => it.needsPath);

const comparesOf = (conditions: readonly Comparison[]) => conditions.map(({ compare }) => compare);

/** One call's commit of a transaction. It keeps its guess from one attempt to the next. */
export class Commit {
  readonly #root: Branches;
  /** The transactions whose conditions were false when they were last read. */
  readonly #failing = new Set<Branches>();

  constructor(root: Branches) {
    this.#root = root;
  }

  async run(first: Attempt): Promise<OrConflict<Outcome>> {
    const readAt = new Map<Branches, number>();
    for (let attempt = first; ; attempt = attempt.anew()) {
      const { path, derivations } = this.#survey();
      const planning = planAll(derivations, attempt);
      planning.catch(() => {});
      const unread = path.filter((each) => !readAt.has(each));
      if (!(await this.#confirm(unread, attempt, readAt))) continue;
      const planned = await planning.catch(async (cause: unknown) => {
        // A write that has taken a unique value may also have changed the path, so that the value is not needed.
        if (cause instanceof EtcdError || (await this.#confirm(path, attempt, readAt))) throw cause;
      });
      if (planned !== undefined) return this.#send(path, planned.values(), attempt, readAt.get(this.#root));
    }
  }

  /** Returns the conditional transactions on the guessed path, and the derived operations to plan, in order. */
  #survey() {
    const [path, derivations]: [Branches[], Derivation[]] = [[], []];
    const visit = (txn: Branches) => {
      const isChosen = isOnPath(txn);
      if (isChosen && txn.conditions.length > 0) path.push(txn);
      for (const { derivation, branches } of isChosen ? this.#branchOf(txn) : [...txn.success, ...txn.failure])
        if (derivation !== undefined) derivations.push(derivation);
        else if (branches !== undefined && hasDerived(branches)) visit(branches);
    };
    visit(this.#root);
    return { path, derivations };
  }

  #branchOf(txn: Branches): Operations {
    return this.#failing.has(txn) ? txn.failure : txn.success;
  }

  /** Evaluates conditions, and corrects the guess. Resolves to true if it was right. */
  async #confirm(path: readonly Branches[], { parts, deadline }: Attempt, readAt: Map<Branches, number>) {
    const evaluate = async (txn: Branches) => {
      const compare = comparesOf(txn.conditions);
      // etcd evaluates a transaction without operations on a member's local state, which may be stale.
      const read = [{ requestRange: { key: compare[0]?.key, countOnly: true } }];
      const request = { compare, success: read, failure: read };
      const { succeeded, header } = await parts.caller.call(kvService.txn, request, deadline.remaining());
      const wasRight = succeeded !== this.#failing.has(txn);
      readAt.set(txn, header?.revision ?? 0);
      this.#failing[succeeded ? 'delete' : 'add'](txn);
      return wasRight;
    };
    return !(await Promise.all(Array.from(new Set(path), evaluate))).includes(false);
  }

  async #send(path: readonly Branches[], planned: Iterator<Planned>, attempt: Attempt, readAt: number | undefined) {
    const { txn, result } = this.#compileTxn(this.#root, planned);
    if (readAt !== undefined && txn.success.length === 0) return result({ responses: [] }, readAt);
    const failing = path.filter((each) => this.#failing.has(each));
    const holding = path.flatMap((each) => (this.#failing.has(each) ? [] : each.conditions));
    // A transaction may have only 128 conditions, and an stm has its own for the records that it writes.
    const guards = attempt.guards.filter((guard) => !holding.some((condition) => isDeepStrictEqual(condition, guard)));
    const required = comparesOf([...holding, ...guards]);
    let request: Init<TxnRequest> = isOnPath(this.#root) ? { ...txn, compare: required } : txn;
    for (const { conditions } of failing)
      request = { compare: comparesOf(conditions), failure: [{ requestTxn: request }] };
    let response = await attempt.send(request);
    const revision = response.header?.revision ?? 0;
    for (const _ of failing) {
      if (response.succeeded) return conflict;
      response = response.responses[0]?.responseTxn as TxnResponse;
    }
    return isOnPath(this.#root) && !response.succeeded ? conflict : result(response, revision);
  }

  /** Takes the plans in the order of `#survey`. A transaction on the path loses its conditions and its other branch. */
  #compileTxn(branches: Branches, planned: Iterator<Planned>) {
    const isChosen = isOnPath(branches);
    const [success, failure] = (isChosen ? [this.#branchOf(branches), []] : [branches.success, branches.failure]).map(
      (operations) => this.#compileAll(operations, planned),
    ) as [Compiled<unknown[]>, Compiled<unknown[]>];
    const compare = isChosen ? [] : comparesOf(branches.conditions);
    return {
      txn: { compare, success: success.requests, failure: failure.requests },
      result: (
        { succeeded = true, responses }: Pick<TxnResponse, 'responses'> & Partial<TxnResponse>,
        revision: number,
      ): Outcome => ({
        succeeded: succeeded && !this.#failing.has(branches),
        results: (succeeded ? success : failure).result(responses, revision),
        revision,
      }),
    };
  }

  #compileAll(operations: Operations, planned: Iterator<Planned>): Compiled<unknown[]> {
    const all = operations.map((operation) => this.#compile(operation, planned));
    return {
      requests: all.flatMap(({ requests }) => requests),
      result(responses, revision) {
        const rest = [...responses];
        return all.map(({ requests, result }) => result(rest.splice(0, requests.length), revision));
      },
    };
  }

  #compile(operation: Operation<unknown>, planned: Iterator<Planned>): Compiled<unknown> {
    const { derivation, branches } = operation;
    if (derivation !== undefined) {
      const plan: Planned = planned.next().value;
      const { requests, result } = this.#compileAll(plan.operations, planned);
      return { requests, result: (responses, revision) => plan.result(result(responses, revision)) };
    }
    if (branches === undefined || !hasDerived(branches))
      return {
        requests: [operation.request],
        result: ([it], revision) => operation.result(it as ResponseOp, revision),
      };
    const { txn, result } = this.#compileTxn(branches, planned);
    return {
      requests: [{ requestTxn: txn }],
      result: ([it], revision) => result(it?.responseTxn as TxnResponse, revision),
    };
  }
}

/** Plans each group, and returns the plans in the order of the operations. */
async function planAll(derivations: readonly Derivation[], attempt: Attempt): Promise<Planned[]> {
  const plans = new Map<string, Iterator<Planned>>();
  const plan = async ([group, members]: [string, Derivation[]]) => {
    const inputs = members.map(({ input }) => input);
    plans.set(group, (await (members[0] as Derivation).plan(inputs, attempt)).values());
  };
  await Promise.all(
    Array.from(
      Map.groupBy(derivations, ({ group }) => group),
      plan,
    ),
  );
  return derivations.map(({ group }) => plans.get(group)?.next().value);
}
