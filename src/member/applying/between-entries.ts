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

  /** Calls `then` now, or when the partly applied entry is complete. A halt calls it too, so it must check for that. */
  run(then: () => void): void {
    if (this.#applier.isPartlyApplied) this.#waiting.push(then);
    else then();
  }

  /** Called when an entry of several slices is complete, before the next one begins. */
  readonly release = (): void => {
    for (const then of this.#waiting.splice(0)) then();
  };
}
