/**
 * Detects a transaction that was built as if it were mutable.
 *
 * Each `if`, `then` and `else` returns a new transaction, so that several can share a start. A program that discards
 * the result, as in `txn.if(condition); txn.then(put).commit()`, would write without its condition. The steps from one
 * start form a tree. A step is a loose end until the program looks up one of its methods or nests it. A chain that
 * throws or awaits in an argument therefore leaves none.
 *
 * Rule: a transaction is not sent if a branch that forks from its path has a loose end, and has never been committed.
 * The exception is a later branch that looks like an alternative, so that a program can build several and then commit
 * them in order.
 */
export class TxnStep {
  readonly #method: string;
  readonly #parent: TxnStep | undefined;
  readonly #root: TxnStep;
  readonly #ordinal: number;
  #childCount = 0;
  /** Whether this step or a descendant has been committed or nested. */
  #isUsed = false;
  /** Only the root has them. */
  #looseEnds: Set<TxnStep> | undefined;

  constructor(method = 'txn', parent?: TxnStep) {
    this.#method = method;
    this.#parent = parent;
    this.#root = parent === undefined ? this : parent.#root;
    this.#ordinal = parent === undefined ? 0 : parent.#childCount++;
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
      const theirs = end.#path();
      const fork = theirs.findIndex((step, at) => step !== ours[at]);
      const branch = theirs[fork];
      if (branch === undefined || branch.#isUsed) continue;
      if (!TxnStep.#isLaterAlternative(theirs.slice(fork), ours.slice(fork))) return branch.#method;
    }
    return undefined;
  }

  /** A branch without a `then` is a late addition to ours, unless ours has none either and begins in the same way. */
  static #isLaterAlternative(theirs: readonly TxnStep[], ours: readonly TxnStep[]): boolean {
    const [[their], [our]] = [theirs, ours];
    if (their === undefined || our === undefined || their.#ordinal < our.#ordinal) return false;
    const hasThen = (steps: readonly TxnStep[]) => steps.some((step) => step.#method === 'then');
    return hasThen(theirs) || (!hasThen(ours) && their.#method === our.#method);
  }

  /** Returns the steps from the root to this one. */
  #path(): TxnStep[] {
    const path = [];
    for (let step: TxnStep | undefined = this; step !== undefined; step = step.#parent) path.push(step);
    return path.reverse();
  }
}
