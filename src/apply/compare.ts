/**
 * Evaluates the compares of a transaction against the state before it. A compare on a range must hold for each of its
 * keys.
 */
import { type Bytes, compareBytes, noBytes } from '../base/bytes.js';
import { type Budget, cost, valueCost, type Work } from '../base/tasks/work.js';
import { KeyState, type KeyVisitor } from '../mvcc/key-index.js';
import type { Store } from '../mvcc/store.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { type Compare, compareOperand, compareResult, compareTarget } from '../wire/messages/txn-request.js';

export class Comparer {
  readonly #store: Store;
  readonly #budget: Budget;
  readonly #state = new KeyState();
  readonly #absent = new KeyState();
  readonly #kv = new KeyValue();
  #compare: Compare | undefined;
  #hasVisitedKey = false;
  #holds = true;
  readonly #visit: KeyVisitor = (_key, state) => {
    this.#hasVisitedKey = true;
    this.#holds = this.#holdsFor(state);
    return this.#holds;
  };

  constructor(store: Store, budget: Budget) {
    this.#store = store;
    this.#budget = budget;
  }

  /** Whether `compare`, which names a single key, holds at `revision`. */
  evaluateKey(compare: Compare, revision: number): boolean {
    this.#reset(compare);
    const { index } = this.#store;
    this.#budget.left -= cost.key;
    if (index.findAt(compare.key, this.#store.indexRevisionOf(revision), this.#state))
      this.#visit(noBytes, this.#state);
    return this.#result(compare);
  }

  /** The same for a compare on a range. */
  *evaluateRange(compare: Compare, revision: number): Work<boolean> {
    this.#reset(compare);
    const end = toIndexEnd(compare.rangeEnd);
    for (let next: Bytes | undefined = compare.key; next !== undefined;) {
      next = this.#store.visitSome(next, end, revision, this.#visit, this.#budget);
      if (next !== undefined && this.#budget.left <= 0) yield;
    }
    return this.#result(compare);
  }

  #reset(compare: Compare): void {
    this.#compare = compare;
    this.#hasVisitedKey = false;
    this.#holds = true;
  }

  #result(compare: Compare): boolean {
    if (this.#hasVisitedKey) return this.#holds;
    // A missing value equals nothing, not even an empty value. All other targets are 0 if the key is missing.
    return compare.target !== compareTarget.value && this.#holdsFor(this.#absent);
  }

  #holdsFor(state: KeyState): boolean {
    const compare = this.#compare;
    if (compare === undefined) return true;
    const order = this.#orderOf(compare, state);
    switch (compare.result) {
      case compareResult.equal:
        return order === 0;
      case compareResult.notEqual:
        return order !== 0;
      case compareResult.greater:
        return order > 0;
      case compareResult.less:
        return order < 0;
      default:
        return true;
    }
  }

  /** An operand that does not match the target counts as 0 or empty. An unknown target is equal to any operand. */
  #orderOf(compare: Compare, state: KeyState): number {
    const { operand } = compare;
    switch (compare.target) {
      case compareTarget.version:
        return state.version - (operand === compareOperand.version ? compare.number : 0);
      case compareTarget.create:
        return state.create - (operand === compareOperand.create ? compare.number : 0);
      case compareTarget.mod:
        return state.main - (operand === compareOperand.mod ? compare.number : 0);
      case compareTarget.lease: {
        const lease = operand === compareOperand.lease ? compare.lease : 0n;
        if (state.lease === lease) return 0;
        return state.lease < lease ? -1 : 1;
      }
      case compareTarget.value:
        return this.#orderOfValue(compare, state);
      default:
        return 0;
    }
  }

  #orderOfValue(compare: Compare, state: KeyState): number {
    const stored = this.#store.getStored(state.main, state.sub);
    this.#budget.left -= valueCost(stored.length);
    this.#kv.decode(stored, 0, stored.length);
    return compareBytes(this.#kv.value, compare.operand === compareOperand.value ? compare.value : noBytes);
  }
}

/** Converts a request's range end for the key index: "\0", which means "to the last key", becomes `undefined`. */
export function toIndexEnd(rangeEnd: Bytes): Bytes | undefined {
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd;
}
