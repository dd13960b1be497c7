/**
 * A set of keys, stored as ranges. It holds the keys that a user may read, or may write.
 *
 *     granted    [a, c)  [b, e)  [e, f)  [k, open)          any order, may overlap
 *     merged     [a, f)          [k, open)                  byte order, disjoint, not adjacent
 *
 * A range is in the set if a single merged range covers it, so one binary search decides every check.
 */

import { type Bytes, compareBytes } from '../base/bytes.js';
import { compareEnds } from '../base/keys/range-ends.js';
import { InvertedRangeChecker } from './inverted-ranges.js';
import type { KeyRange } from './key-range.js';

export class KeyRanges {
  readonly #granted: readonly KeyRange[];
  readonly merged: readonly KeyRange[];
  /** Created when an inverted range is first checked. */
  #inverted: InvertedRangeChecker | undefined;

  constructor(granted: readonly KeyRange[]) {
    this.#granted = granted;
    this.merged = mergeRanges(granted);
  }

  /** Whether the set contains every key of `requested`. For an inverted range, see `InvertedRangeChecker`. */
  covers(requested: KeyRange): boolean {
    const { start, end } = requested;
    if (end !== undefined && compareBytes(end, start) <= 0) {
      this.#inverted ??= new InvertedRangeChecker(this.#granted);
      return this.#inverted.permits(requested);
    }
    const range = this.#floorRange(start);
    return range !== undefined && compareEnds(end, range.end) <= 0;
  }

  /** Like `covers` for a single key, without allocating a range. */
  coversKey(key: Bytes): boolean {
    const range = this.#floorRange(key);
    return range !== undefined && (range.end === undefined || compareBytes(key, range.end) < 0);
  }

  /** The last range that begins at or before `key`. */
  #floorRange(key: Bytes): KeyRange | undefined {
    let [low, high] = [0, this.merged.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.merged[middle] as KeyRange).start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return this.merged[low - 1];
  }
}

function mergeRanges(granted: readonly KeyRange[]): readonly KeyRange[] {
  const ranges: KeyRange[] = [];
  let last: KeyRange | undefined;
  for (const range of granted.toSorted((a, b) => compareBytes(a.start, b.start))) {
    if (range.end !== undefined && compareBytes(range.start, range.end) >= 0) continue;
    if (last !== undefined && (last.end === undefined || compareBytes(range.start, last.end) <= 0)) {
      last = { start: last.start, end: compareEnds(range.end, last.end) > 0 ? range.end : last.end };
      ranges[ranges.length - 1] = last;
    } else {
      last = range;
      ranges.push(range);
    }
  }
  return ranges;
}
