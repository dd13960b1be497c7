/**
 * An injected fault. It lasts until you end it, or until it is disposed at the end of its scope:
 *
 *     await using outage = await member.disconnect();
 */
export class Fault implements AsyncDisposable {
  readonly #repair: () => Promise<void> | void;
  #repaired: Promise<void> | undefined;

  /** @internal */
  constructor(repair: () => Promise<void> | void) {
    this.#repair = repair;
  }

  end(): Promise<void> {
    this.#repaired ??= Promise.resolve(this.#repair());
    return this.#repaired;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }
}
