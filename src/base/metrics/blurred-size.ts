/**
 * Bounds a size for publication, if that size depends on how well values compress.
 *
 * A value shrinks by a byte for each byte that it shares with another one. A client that sees exact sizes could
 * therefore write guesses, and learn values that it may not read. Rounding would not stop it, because it could pad its
 * writes up to the next step. So both the next step and the error are random, and are drawn again at each step.
 */
export class BlurredSize {
  #centerBytes = Number.NaN;
  #stepBytes = 0;
  #errorBytes = 0;

  constructor(private readonly deps: { random(below: number): number; scaled(bytes: number): number }) {}

  /** A lower bound of `bytes`. Use only one of the two bounds of an instance, because together they give the size. */
  lowerBound(bytes: number): number {
    if (!Number.isFinite(bytes)) return bytes;
    this.#follow(bytes);
    return Math.max(0, this.#centerBytes - this.#stepBytes - this.#errorBytes);
  }

  upperBound(bytes: number): number {
    this.#follow(bytes);
    return this.#centerBytes + this.#stepBytes + this.#errorBytes;
  }

  #follow(bytes: number): void {
    if (Math.abs(bytes - this.#centerBytes) <= this.#stepBytes) return;
    // A bound is off by up to three times this.
    const spreadBytes = Math.ceil(this.deps.scaled(1 << 20));
    this.#centerBytes = bytes;
    this.#stepBytes = this.deps.random(spreadBytes);
    this.#errorBytes = this.deps.random(spreadBytes);
  }
}
