/**
 * Detects a transaction that was built as if it were mutable.
 *
 * Each `if`, `then` and `else` returns a new transaction, so that several can share a start. A program that discards
 * the result, as in `txn.if(condition); txn.then(put).commit()`, would write without its condition. The steps from one
 * start form a tree. A step is a loose end until the program looks up one of its methods or nests it. A chain that
 * throws or awaits in an argument therefore leaves none.
 *
 * Rule: a transaction is not sent if a branch that forks from its path has a loose end, and has never been committed.
 */
export class TxnStep {
  readonly #method: string;
  readonly #parent: TxnStep | undefined;
  readonly #root: TxnStep;
  /** Whether this step or a descendant has been committed or nested. */
  #isUsed = false;
  /** Only the root has them. */
  #looseEnds: Set<TxnStep> | undefined;

  constructor(method = 'txn', parent?: TxnStep) {
    this.#method = method;
    this.#parent = parent;
    this.#root = parent === undefined ? this : parent.#root;
  }

  next(method: string): TxnStep {
    const child = new TxnStep(method, this);
    this.#root.#looseEnds ??= new Set();
    this.#root.#looseEnds.add(child);
    return child;
  }

  markContinued(): void {
    this.#root.#looseEnds?.delete(this);
  }

  markUsed(): void {
    this.markContinued();
    for (let step: TxnStep | undefined = this; step !== undefined; step = step.#parent) step.#isUsed = true;
  }

  get hasLooseEnds(): boolean {
    return Boolean(this.#root.#looseEnds?.size);
  }

  /** Returns the method of a step that this transaction seems to have lost, or undefined if there is none. */
  get lostMethod(): string | undefined {
    if (!this.hasLooseEnds) return undefined;
    const ours = this.#path();
    for (const end of this.#root.#looseEnds ?? []) {
      const branch = end.#path().find((step, at) => step !== ours[at]);
      if (branch !== undefined && !branch.#isUsed) return branch.#method;
    }
    return undefined;
  }

  /** Returns the steps from the root to this one. */
  #path(): TxnStep[] {
    const path = [];
    for (let step: TxnStep | undefined = this; step !== undefined; step = step.#parent) path.push(step);
    return path.reverse();
  }
}
