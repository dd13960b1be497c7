/**
 * Runs work that must not see a partly applied entry, such as starting a dump. Waiting for the end of a turn would not
 * do: under a steady load of large entries, every turn ends in the middle of one.
 */
export class BetweenEntries {
  readonly #applier: { readonly isPartlyApplied: boolean };
  readonly #waiting: (() => void)[] = [];

  constructor(applier: { readonly isPartlyApplied: boolean }) {
    this.#applier = applier;
  }

  /** Runs `callback` now, or when the current entry is complete or the member halts. It must check for a halt. */
  run(callback: () => void): void {
    if (this.#applier.isPartlyApplied) this.#waiting.push(callback);
    else callback();
  }

  /** Called when an entry of several slices is complete, before the next one begins. */
  readonly release = (): void => {
    for (const callback of this.#waiting.splice(0)) callback();
  };
}
