/**
 * Runs work that must not see a partly applied entry, such as starting a dump. Waiting for the end of a turn is not
 * enough: under a steady load of large entries, every turn ends mid-entry.
 */
export class BetweenEntries {
  readonly #applier: { readonly isPartlyApplied: boolean };
  readonly #waiting: (() => void)[] = [];

  constructor(applier: { readonly isPartlyApplied: boolean }) {
    this.#applier = applier;
  }

  /** Runs `callback` once no entry is partly applied. A halt also runs it, so the callback must check for one. */
  run(callback: () => void): void {
    if (this.#applier.isPartlyApplied) this.#waiting.push(callback);
    else callback();
  }

  /** Runs the waiting callbacks. Called after a multi-slice entry completes, before the next entry starts. */
  readonly flush = (): void => {
    for (const callback of this.#waiting.splice(0)) callback();
  };
}
