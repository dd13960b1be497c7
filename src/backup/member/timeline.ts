/**
 * When this member applied the entries that are not in the backup yet. Log entries carry no time.
 *
 * An entry counts as applied at the first mark that is not before it. When the timeline is full, every second mark is
 * dropped. Times then become later but never earlier, so a restore to a time never includes a later write.
 */
import type { Mark } from '../format/names.js';

const width = 3;

export class Timeline {
  /** Index, revision and time of each mark. */
  readonly #numbers: Float64Array;
  #end = 0;

  constructor(marksMax = 65_536) {
    this.#numbers = new Float64Array(marksMax * width);
  }

  get newest(): Mark | undefined {
    const [index, revision = 0, timeMs = 0] = this.#numbers.subarray(Math.max(0, this.#end - width), this.#end);
    return index === undefined ? undefined : { index, revision, timeMs };
  }

  add(index: number, revision: number, timeMs: number): void {
    const numbers = this.#numbers;
    if (this.#end > 0 && numbers[this.#end - 1] === timeMs) this.#end -= width;
    else if (this.#end === numbers.length) this.#thin();
    numbers[this.#end++] = index;
    numbers[this.#end++] = revision;
    numbers[this.#end++] = timeMs;
  }

  /** Copies the marks after `index`, and at least the newest. */
  after(index: number): Float64Array {
    return this.#numbers.slice(this.#startAfter(index), this.#end);
  }

  /** Drops the marks up to `index`, except the newest. */
  forget(index: number): void {
    const start = this.#startAfter(index);
    this.#numbers.copyWithin(0, start, this.#end);
    this.#end -= start;
  }

  #startAfter(index: number): number {
    let at = 0;
    while (at < this.#end - width && (this.#numbers[at] ?? 0) <= index) at += width;
    return at;
  }

  #thin(): void {
    let kept = 0;
    for (let at = width; at < this.#end; at += 2 * width, kept += width) this.#numbers.copyWithin(kept, at, at + width);
    this.#end = kept;
  }
}

export function marksIn(numbers: Float64Array): Mark[] {
  return Array.from({ length: numbers.length / width }, (_, i) => ({
    index: numbers[i * width] ?? 0,
    revision: numbers[i * width + 1] ?? 0,
    timeMs: numbers[i * width + 2] ?? 0,
  }));
}
