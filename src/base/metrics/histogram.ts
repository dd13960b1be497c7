/** Observing takes nanoseconds and allocates nothing. Prometheus' cumulative counts are computed on read. */
export class Histogram {
  /** Upper bounds in ascending order. Values above the last one have their own bucket at the end. */
  readonly bounds: Float64Array;
  /** The count of each bucket, not cumulative. There is one more bucket than there are bounds. */
  readonly counts: Float64Array;
  sum = 0;

  constructor(bounds: ArrayLike<number>) {
    this.bounds = Float64Array.from(bounds);
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    const bounds = this.bounds;
    let bucket = 0;
    // The search starts at the lowest bound because most measured times are short.
    while (bucket < bounds.length && value > (bounds[bucket] as number)) bucket++;
    this.counts[bucket] = (this.counts[bucket] as number) + 1;
    this.sum += value;
  }

  get count(): number {
    let count = 0;
    for (const each of this.counts) count += each;
    return count;
  }
}

/** Returns `count` bounds, each twice the previous one. */
export function exponentialBuckets(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}

/** Histograms of one measurement by label. Each is created on first use. */
export class HistogramVec<Key extends string> {
  readonly #bounds: readonly number[];
  readonly #byKey = new Map<Key, Histogram>();

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  /** The caller should cache the result, because a look-up costs more than an observation. */
  of(key: Key): Histogram {
    let histogram = this.#byKey.get(key);
    if (histogram === undefined) {
      histogram = new Histogram(this.#bounds);
      this.#byKey.set(key, histogram);
    }
    return histogram;
  }

  entries(): IterableIterator<[Key, Histogram]> {
    return this.#byKey.entries();
  }
}
