/**
 * Detects a transaction that was built as if it were mutable.
 *
 * Each `if`, `then` and `else` returns a new transaction, so that several can share a start. A program that discards
 * the result, as in `txn.if(condition); txn.then(put).commit()`, would write without its condition. The steps from one
 * start form a tree, and a step is used once it or a descendant has been committed or nested.
 *
 * Rule: a transaction is sent only if no unused step was added to it, or added to one of its ancestors before its own
 * branch was. Later branches are no obstacle, so a program can build several and then commit them in order.
 */
export class TxnStep {
  readonly #method: string;
  readonly #parent: TxnStep | undefined;
  readonly #ordinal: number;
  #childCount = 0;
  /** In the order in which they were added. */
  #unusedChildren: Set<TxnStep> | undefined;

  constructor(method = 'txn', parent?: TxnStep) {
    this.#method = method;
    this.#parent = parent;
    this.#ordinal = parent === undefined ? 0 : parent.#childCount++;
  }

  next(method: string): TxnStep {
    const child = new TxnStep(method, this);
    this.#unusedChildren ??= new Set();
    this.#unusedChildren.add(child);
    return child;
  }

  markUsed(): void {
    for (let step: TxnStep = this; step.#parent !== undefined; step = step.#parent)
      step.#parent.#unusedChildren?.delete(step);
  }

  /** Returns the method of a step that this transaction seems to have lost, or undefined if there is none. */
  get lostMethod(): string | undefined {
    let before = Number.POSITIVE_INFINITY;
    for (let step: TxnStep | undefined = this; step !== undefined; step = step.#parent) {
      const [oldest] = step.#unusedChildren ?? [];
      if (oldest !== undefined && oldest.#ordinal < before) return oldest.#method;
      before = step.#ordinal;
    }
    return undefined;
  }
}
