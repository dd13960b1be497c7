import { anySignal } from '../base/timers/any-signal.js';
import { isClientClosed } from './errors.js';

/**
 * Wraps an async generator so that it can be closed at any time. A plain generator cannot be closed while it awaits a
 * promise. To interrupt that wait, the wrapper aborts the `AbortController` that you pass to its constructor. Write the
 * generator so that it throws when that controller's signal aborts.
 *
 *     const controller = new AbortController();
 *     return new AbortableIterator(controller, generate(controller.signal));
 */
export class AbortableIterator<Item> implements AsyncGenerator<Item, undefined, undefined> {
  readonly #generator: AsyncGenerator<Item, void, undefined>;
  readonly #controller: AbortController;
  readonly #isNormalEnd: (cause: unknown) => boolean;
  #hasStarted = false;
  #pendingReads = 0;

  /** The generator must reject as soon as `controller` aborts. Errors that match `isNormalEnd` are not thrown. */
  constructor(
    controller: AbortController,
    generator: AsyncGenerator<Item, void, undefined>,
    isNormalEnd: (cause: unknown) => boolean = () => false,
  ) {
    this.#controller = controller;
    this.#generator = generator;
    this.#isNormalEnd = isNormalEnd;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    this.#hasStarted = true;
    this.#pendingReads++;
    try {
      const { value, done } = await this.#generator.next();
      return done === true ? doneResult : { value: value as Item, done: false };
    } catch (cause) {
      if (this.#controller.signal.aborted || this.#isNormalEnd(cause)) return doneResult;
      throw cause;
    } finally {
      this.#pendingReads--;
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#abort();
    await this.#generator.return();
    return doneResult;
  }

  async throw(cause: unknown): Promise<IteratorResult<Item, undefined>> {
    this.#abort();
    await this.#generator.throw(cause);
    return doneResult;
  }

  /** Aborts a generator that is running or has not started. One that is suspended at a `yield` cleans up by itself. */
  #abort(): void {
    if (this.#pendingReads > 0 || !this.#hasStarted) this.#controller.abort(new Error('the iterator was closed'));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }
}

const doneResult = { value: undefined, done: true } as const;

/** Wraps an async generator so that it ends as soon as its consumer stops iterating or the client is closed. */
export function abortableGenerator<Item>(
  generate: (signal: AbortSignal) => AsyncGenerator<Item, void, undefined>,
  signal?: AbortSignal,
): AsyncIterableIterator<Item, undefined> {
  const controller = new AbortController();
  return new AbortableIterator(controller, generate(anySignal(controller.signal, signal)), isClientClosed);
}
