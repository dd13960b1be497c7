/** Merge-joins two sequences that are sorted by key, without loading them into memory. */
import { type Bytes, compareBytes } from '../base/bytes.js';

interface Keyed {
  readonly key: Bytes;
}

type Sequence<T> = Iterator<T, unknown> | AsyncIterator<T, unknown>;

/** Yields the left and right items for each key, with undefined for a side that lacks it. */
export async function* joinByKey<A extends Keyed, B extends Keyed>(
  left: Sequence<A>,
  right: Sequence<B>,
): AsyncGenerator<readonly [A | undefined, B | undefined]> {
  let [a, b] = [await nextOf(left), await nextOf(right)];
  while (a !== undefined || b !== undefined) {
    const order = a === undefined ? 1 : b === undefined ? -1 : compareBytes(a.key, b.key);
    yield [order <= 0 ? a : undefined, order >= 0 ? b : undefined];
    if (order <= 0) a = await nextOf(left);
    if (order >= 0) b = await nextOf(right);
  }
}

async function nextOf<T>(sequence: Sequence<T>): Promise<T | undefined> {
  const next = await sequence.next();
  return next.done === true ? undefined : next.value;
}
