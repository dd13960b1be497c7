/** A merge sort that pauses when its budget is spent, so that sorting a million items does not block the event loop. */
import { type Budget, cost, type Work } from '../tasks/work.js';

/**
 * Returns the indexes 0 to `count - 1` in sorted order. `inOrder(a, b)` says whether the item at index `a` may come
 * before the one at `b`. Equal items keep their order.
 */
export function* sortedIndexes(
  count: number,
  inOrder: (a: number, b: number) => boolean,
  budget: Budget,
): Work<Uint32Array> {
  let from = new Uint32Array(count);
  let to = new Uint32Array(count);
  for (let index = 0; index < count; index++) from[index] = index;
  for (let width = 1; width < count; width *= 2) {
    for (let left = 0; left < count; left += 2 * width) {
      const middle = Math.min(left + width, count);
      const end = Math.min(middle + width, count);
      let first = left;
      let second = middle;
      for (let out = left; out < end; out++) {
        const isFirst = first < middle && (second >= end || inOrder(from[first] as number, from[second] as number));
        to[out] = from[isFirst ? first++ : second++] as number;
        budget.left -= cost.comparison;
        if (budget.left <= 0) yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
