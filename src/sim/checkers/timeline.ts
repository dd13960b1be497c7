/** The history of one value in the model, indexed by log entry. */
export class Timeline<Value> {
  readonly #changes: { readonly index: number; readonly value: Value }[] = [];
  readonly #initial: Value;

  constructor(initial: Value) {
    this.#initial = initial;
  }

  get now(): Value {
    return this.at(Number.POSITIVE_INFINITY);
  }

  /** The value after the entry at `index`. */
  at(index: number): Value {
    const change = this.#changes.findLast((each) => each.index <= index);
    return change === undefined ? this.#initial : change.value;
  }

  set(index: number, value: Value): void {
    if (value !== this.now) this.#changes.push({ index, value });
  }
}
