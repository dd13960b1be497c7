/** A queue for the hot path. A `Set` would allocate a table in the old generation whenever it runs empty. */
export class Fifo<Item> {
  #pushStack: Item[] = [];
  /** The oldest item is last. */
  #popStack: Item[] = [];

  get size(): number {
    return this.#pushStack.length + this.#popStack.length;
  }

  push(item: Item): void {
    this.#pushStack.push(item);
  }

  shift(): Item | undefined {
    if (this.#popStack.length === 0) [this.#popStack, this.#pushStack] = [this.#pushStack.reverse(), this.#popStack];
    return this.#popStack.pop();
  }
}
