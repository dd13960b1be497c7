/**
 * A growing set of key ranges that tells whether another range overlaps any of them.
 *
 * One transaction can have 100,000 ranges, so insertion (amortized) and lookup are both O(log^2 n). The ranges are kept
 * in sorted runs. Each run is more than twice as long as the next, and runs that break this rule are merged.
 */
import { type Bytes, compareBytes } from '../bytes.js';
import { compareEnds } from './range-ends.js';

/** The keys from `begin` up to, but not including, `end`. Without an `end`, all later keys. */
export type KeyInterval = { readonly begin: Bytes; readonly end: Bytes | undefined };

/** Intervals sorted by `begin`. `maxEnds[i]` is the greatest end among the first i + 1. */
type Run = { readonly intervals: readonly KeyInterval[]; readonly maxEnds: readonly (Bytes | undefined)[] };

export class RangeSet {
  readonly #runs: Run[] = [];
  #size = 0;

  add(intervals: readonly KeyInterval[]): void {
    if (intervals.length === 0) return;
    this.#size += intervals.length;
    let added = intervals;
    for (let last = this.#runs.at(-1); last !== undefined && last.intervals.length <= 2 * added.length;) {
      added = [...last.intervals, ...added];
      this.#runs.pop();
      last = this.#runs.at(-1);
    }
    this.#runs.push(runOf(added));
  }

  /** Adds the smaller set to the larger one, and returns that. A range thus moves at most log n times. */
  static merge(a: RangeSet, b: RangeSet): RangeSet {
    const [smaller, larger] = a.#size < b.#size ? [a, b] : [b, a];
    for (const run of smaller.#runs) larger.add(run.intervals);
    return larger;
  }

  /** Whether the sets overlap. It takes one lookup for each range of the smaller one. */
  static overlap(a: RangeSet, b: RangeSet): boolean {
    const [smaller, larger] = a.#size < b.#size ? [a, b] : [b, a];
    return smaller.#runs.some((run) => run.intervals.some((interval) => larger.overlaps(interval)));
  }

  overlaps(interval: KeyInterval): boolean {
    return this.#runs.some((run) => overlaps(run, interval));
  }
}

function runOf(unordered: readonly KeyInterval[]): Run {
  const intervals = unordered.toSorted((a, b) => compareBytes(a.begin, b.begin));
  let greatest = intervals[0]?.end;
  const maxEnds = intervals.map(({ end }) => {
    if (compareEnds(end, greatest) > 0) greatest = end;
    return greatest;
  });
  return { intervals, maxEnds };
}

/** There is an overlap if, among the intervals that begin before `end`, the greatest end lies after `begin`. */
function overlaps(run: Run, { begin, end }: KeyInterval): boolean {
  let low = 0;
  let high = run.intervals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareEnds((run.intervals[middle] as KeyInterval).begin, end) < 0) low = middle + 1;
    else high = middle;
  }
  return low > 0 && compareEnds(run.maxEnds[low - 1], begin) > 0;
}
