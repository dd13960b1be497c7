/**
 * Runs work that needs whole entries, such as the start of a dump. Under a steady load of large entries, every turn ends
 * inside one, so such work cannot wait for a turn that does not.
 */
export class BetweenEntries {
  readonly #applier: { readonly isPartlyApplied: boolean };
  readonly #waiting: (() => void)[] = [];

  constructor(applier: { readonly isPartlyApplied: boolean }) {
    this.#applier = applier;
  }

  /**
   * Calls `callback` now, or when the partly applied entry is complete. A halt calls it too, so it must check for that.
   */
  run(callback: () => void): void {
    if (this.#applier.isPartlyApplied) this.#waiting.push(callback);
    else callback();
  }

  /** Called when an entry of several slices is complete, before the next one begins. */
  readonly release = (): void => {
    for (const callback of this.#waiting.splice(0)) callback();
  };
}
