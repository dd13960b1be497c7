/**
 * A fine-grained latency histogram that resets on each read, for percentiles. `Histogram`, by contrast, is cumulative
 * and has etcd's coarse buckets.
 *
 * Buckets are a microsecond wide at first. From 32 µs on, each doubling is divided into 16 of them. The middle of a
 * bucket stands for all of its values, so the error is at most 3 %:
 *
 *     microseconds   0 1 2 ... 31 | 32 34 36 ... 62 | 64 68 ... 124 | ...
 */
const bitsOfStep = 4;
const bucketsPerDoubling = 1 << bitsOfStep;
/** The longest duration that fits into a 31-bit number of microseconds: 36 minutes. */
const microsecondsMax = 2 ** 31 - 1;
const buckets = bucketsPerDoubling * (31 - bitsOfStep + 1);

export interface DurationSummary {
  readonly count: number;
  /** `NaN` if there was nothing to measure. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export class RecentTimes {
  readonly #counts = new Uint32Array(buckets);
  #count = 0;

  /** Costs a few nanoseconds, and allocates nothing. */
  observe(durationMs: number): void {
    const microseconds = Math.min(durationMs * 1000, microsecondsMax) | 0;
    const shift = Math.max(0, 31 - bitsOfStep - Math.clz32(microseconds));
    const bucket = (shift << bitsOfStep) + (microseconds >> shift);
    this.#counts[bucket] = (this.#counts[bucket] as number) + 1;
    this.#count++;
  }

  /** Summarizes the observations since the last call, and resets the histogram. */
  take(): DurationSummary {
    const count = this.#count;
    if (count === 0) return { count, p50Ms: Number.NaN, p99Ms: Number.NaN };
    const taken = { count, p50Ms: this.#valueAtRank(count * 0.5), p99Ms: this.#valueAtRank(count * 0.99) };
    this.#counts.fill(0);
    this.#count = 0;
    return taken;
  }

  /** The duration that `rank` of the observations do not exceed. */
  #valueAtRank(rank: number): number {
    let bucket = 0;
    let seen = this.#counts[0] as number;
    while (seen < rank) seen += this.#counts[++bucket] as number;
    return middleOf(bucket) / 1000;
  }
}

/** The middle of a bucket, in microseconds. */
function middleOf(bucket: number): number {
  const shift = Math.max(0, (bucket >> bitsOfStep) - 1);
  return ((bucket - (shift << bitsOfStep)) << shift) + (1 << shift) / 2;
}
