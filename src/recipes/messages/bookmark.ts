/** Remembers in the cluster how far somebody has read. */
import { type Namespace, retry } from '../../client/index.js';

export class Bookmark {
  readonly #keys: Namespace;
  readonly #key: string;
  /** After an abort, the last position is still saved, but only if the cluster can be reached. */
  readonly #signal: AbortSignal | undefined;
  #position = 0;
  #saving: Promise<void> | undefined;
  #failure: { readonly cause: unknown } | undefined;

  constructor(keys: Namespace, key: string, signal: AbortSignal | undefined) {
    this.#keys = keys;
    this.#key = key;
    this.#signal = signal;
  }

  /** Returns undefined if nobody has read under this name. */
  async read(): Promise<number | undefined> {
    const signal = this.#signal;
    const pair = await retry(() => this.#keys.get(this.#key, { signal }), signal);
    return pair && Number(pair.text());
  }

  /**
   * Begins to save the position. If an earlier one is still being saved, this one follows, and those between them are left
   * out. So fast readers do not wait for a write for each message. Throws if an earlier one could not be saved.
   */
  reached(position: number): void {
    if (this.#failure !== undefined) throw this.#failure.cause;
    this.#position = position;
    this.#saving ??= this.#save();
  }

  /** Resolves when the last position is saved. */
  async saved(): Promise<void> {
    await this.#saving;
    if (this.#failure !== undefined) throw this.#failure.cause;
  }

  async #save(): Promise<void> {
    try {
      for (let saved = -1; saved !== this.#position; ) {
        const position = this.#position;
        await retry(() => this.#keys.put(this.#key, String(position)), this.#signal);
        saved = position;
      }
    } catch (cause) {
      this.#failure = { cause };
    }
    this.#saving = undefined;
  }
}
