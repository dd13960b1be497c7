/** Operations whose requests depend on reads, such as the put of an indexed record, or an addition to a counter. */
import type { Operation } from '../kv/operation.js';
import type { Attempt } from './attempt.js';

/** What a derived operation comes to in one attempt. */
export interface Planned {
  /** Plain operations, which take its place. */
  readonly operations: readonly Operation<unknown>[];
  /** Returns its result, given theirs. */
  result(results: readonly unknown[]): unknown;
}

export interface Derivation<Input = unknown> {
  /** The operations of one commit that have the same group are planned together, by the `plan` of the first. */
  readonly group: string;
  readonly input: Input;
  /**
   * If true, `plan` gets only the operations that would run, and may add guards or throw. Otherwise it gets those of
   * all branches, and the commit need not know the outcome of the conditions.
   */
  readonly needsPath: boolean;
  /** Returns a plan for each input. */
  plan(inputs: readonly Input[], attempt: Attempt): Promise<readonly Planned[]>;
}

const unplanned = (): never => {
  throw new TypeError('pass this operation to a transaction, or to the method done of an item');
};

/** `like` is a plain operation with the same options, which tells whether those of the commit are misplaced. */
export function derivedOperation<Input, Result>(
  derivation: Derivation<Input>,
  like?: Operation<unknown>,
): Operation<Result> {
  return {
    derivation,
    like,
    get request() {
      return unplanned();
    },
    result: unplanned,
  };
}
