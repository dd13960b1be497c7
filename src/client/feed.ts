/** A queue that turns pushed items into an async iterator. */

interface Reader<Item> {
  resolve(item: Item | undefined): void;
  reject(cause: unknown): void;
}

/** Consumed items are removed in batches of this size, because each removal shifts the rest. */
const removalBatchSize = 1024;

export class Feed<Item extends object> {
  #items: Item[] = [];
  #readIndex = 0;
  #readers: Reader<Item>[] = [];
  #hasEnded = false;
  #cause: unknown;

  /** The number of unread items. */
  get size(): number {
    return this.#items.length - this.#readIndex;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Peeks at the next item. */
  get first(): Item | undefined {
    return this.#items[this.#readIndex];
  }

  /** Whether a consumer is waiting for the next item. */
  get hasReader(): boolean {
    return this.#readers.length > 0;
  }

  push(item: Item): void {
    if (this.#hasEnded) return;
    const reader = this.#readers.shift();
    if (reader === undefined) this.#items.push(item);
    else reader.resolve(item);
  }

  /** Takes the next item, if one is waiting. */
  take(): Item | undefined {
    const item = this.#items[this.#readIndex];
    if (item === undefined) return undefined;
    if (++this.#readIndex >= removalBatchSize || this.size === 0) {
      this.#items.splice(0, this.#readIndex);
      this.#readIndex = 0;
    }
    return item;
  }

  /** Waits for the next item. Resolves to undefined once the feed has ended and is drained. */
  async next(): Promise<Item | undefined> {
    const item = this.take();
    if (item !== undefined) return item;
    if (!this.#hasEnded) return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
    // Throw the feed's error only once.
    const cause = this.#cause;
    this.#cause = undefined;
    if (cause !== undefined) throw cause;
    return undefined;
  }

  /** Discards all unread items. */
  clear(): void {
    this.#items = [];
    this.#readIndex = 0;
  }

  /** Ends the feed. The consumer gets the remaining items, and then the error, if there is one. */
  end(cause?: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#cause = cause;
    for (const reader of this.#readers.splice(0)) this.next().then(reader.resolve, reader.reject);
  }
}
