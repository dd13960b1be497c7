/**
 * The slices of catching up that are owed for the changes that were applied while watchers were behind.
 *
 * Reading a change back with its previous value costs more than applying it, and watchers of different kinds each need
 * a pass. With one slice a turn, they would fall behind for as long as a bulk load lasts.
 *
 * Writes wait for this debt, so a slice that waits for a disk pays by its time. A change then delays applying by at most
 * 80 µs, and watchers of cold history get no more than their slice of each turn.
 */
import type { ScanLimits } from './history-scan.js';

/** In values that a slice reads: a pass with previous values, one without, encoding both, and as much again to gain. */
const valuesPerChange = 16;
const passesPerByte = 4;
/** A large transaction owes no more than this, so that the writes after it wait for a moment at most. */
const slicesMax = 64;
/** Five times what a slice takes if its values are in memory. */
const sliceMsMax = 10;

export class CatchUpDebt {
  readonly #limits: ScanLimits;
  /** Below 0, a slow slice has paid in advance. */
  #slices = 0;
  /** The slices for the transaction in progress. They are not due yet, because nothing can read its changes. */
  #pendingSlices = 0;

  constructor(limits: ScanLimits) {
    this.#limits = limits;
  }

  get isDue(): boolean {
    return this.#slices >= 1;
  }

  changed(valueBytes: number): void {
    const { valuesMax, bytesMax } = this.#limits;
    this.#pendingSlices += Math.max(valuesPerChange / valuesMax, (passesPerByte * valueBytes) / bytesMax);
  }

  committed(isBehind: boolean): void {
    this.#slices = isBehind ? Math.min(slicesMax, this.#slices + this.#pendingSlices) : 0;
    this.#pendingSlices = 0;
  }

  paid(tookMs: number): void {
    const slices = Math.max(1, tookMs / sliceMsMax);
    const advanceMax = Math.min(slicesMax, slices - 1);
    this.#slices = Math.max(-advanceMax, this.#slices - slices);
  }
}
