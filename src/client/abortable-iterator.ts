import { anyOf } from '../base/any-of.js';
import { isClientClosed } from './errors.js';

/**
 * Wraps an async generator so that it can be closed at any time. A plain generator cannot be closed while it awaits a
 * promise. To interrupt that wait, the wrapper aborts the `AbortController` that you pass to its constructor. Write the
 * generator so that it throws when that controller's signal aborts.
 *
 *     const left = new AbortController();
 *     return new AbortableIterator(left, generate(left.signal));
 */
export class AbortableIterator<Item> implements AsyncGenerator<Item, undefined, undefined> {
  readonly #generator: AsyncGenerator<Item, void, undefined>;
  readonly #left: AbortController;
  readonly #isQuiet: (cause: unknown) => boolean;
  #hasBegun = false;
  #waiting = 0;

  /**
   * The generator must reject as soon as `left` aborts. An error that `isQuiet` accepts ends the iteration normally.
   */
  constructor(
    left: AbortController,
    generator: AsyncGenerator<Item, void, undefined>,
    isQuiet: (cause: unknown) => boolean = () => false,
  ) {
    this.#left = left;
    this.#generator = generator;
    this.#isQuiet = isQuiet;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    this.#hasBegun = true;
    this.#waiting++;
    try {
      const { value, done } = await this.#generator.next();
      return done === true ? over : { value: value as Item, done: false };
    } catch (cause) {
      if (this.#left.signal.aborted || this.#isQuiet(cause)) return over;
      throw cause;
    } finally {
      this.#waiting--;
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#leave();
    await this.#generator.return();
    return over;
  }

  async throw(cause: unknown): Promise<IteratorResult<Item, undefined>> {
    this.#leave();
    await this.#generator.throw(cause);
    return over;
  }

  /** Aborts a generator that is running or has not started. One that is suspended at a `yield` cleans up by itself. */
  #leave(): void {
    if (this.#waiting > 0 || !this.#hasBegun) this.#left.abort(new Error('the iterator was closed'));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }
}

const over = { value: undefined, done: true } as const;

/** Wraps an async generator so that it ends as soon as its consumer stops iterating or the client is closed. */
export function abortableGenerator<Item>(
  generate: (signal: AbortSignal) => AsyncGenerator<Item, void, undefined>,
  signal?: AbortSignal,
): AsyncIterableIterator<Item, undefined> {
  const left = new AbortController();
  return new AbortableIterator(left, generate(anyOf(left.signal, signal)), isClientClosed);
}
