/** A queue for the hot path. A `Set` would allocate a table in the old generation whenever it runs empty. */
export class Fifo<Item> {
  #added: Item[] = [];
  /** The oldest item is last. */
  #next: Item[] = [];

  get size(): number {
    return this.#added.length + this.#next.length;
  }

  push(item: Item): void {
    this.#added.push(item);
  }

  shift(): Item | undefined {
    if (this.#next.length === 0) [this.#next, this.#added] = [this.#added.reverse(), this.#next];
    return this.#next.pop();
  }
}
