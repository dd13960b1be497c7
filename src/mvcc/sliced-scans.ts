/**
 * Scans of the store that pause when their budget is spent. The store may change during a pause, so each slice is a new
 * scan from where the last one stopped. The visitor must charge the budget for each item.
 */
import { type Bytes, noBytes } from '../base/bytes.js';
import type { Budget, Work } from '../base/tasks/work.js';
import type { KeyIndex, KeyVisitor } from './key-index.js';
import type { BlockVisitor, CompressedValue, RecordVisitor, ValueStore, ValueVisitor } from './value-store.js';

export interface ValueRange {
  readonly main?: number;
  /** Exclusive. */
  readonly endMain?: number;
  /** See `ValuesView.scan`. */
  readonly lengthsOnly?: boolean | undefined;
}

interface Scannable<Value> {
  scan(main: number, sub: number, endMain: number, visit: ValueVisitor<Value>, lengthsOnly?: boolean): void;
}

/** The same values, for a hash. They stay compressed if the store can checksum them in that form. */
export const packed = (values: ValueStore, blocks?: BlockVisitor): Scannable<Bytes | CompressedValue> => ({
  scan: (main, sub, endMain, visit) =>
    (values.scanPacked ?? values.scan).call(values, main, sub, endMain, visit, blocks),
});

export function* scanValues<Value = Bytes>(
  values: Scannable<Value>,
  { main = 0, endMain = Number.POSITIVE_INFINITY, lengthsOnly }: ValueRange,
  budget: Pick<Budget, 'left'>,
  visit: (...row: Parameters<ValueVisitor<Value>>) => void,
): Work<void> {
  let next: readonly [main: number, sub: number] | undefined = [main, 0];
  const bounded: ValueVisitor<Value> = (main, sub, tombstone, value, skippedBytes) => {
    if (budget.left <= 0) next = [main, sub];
    else visit(main, sub, tombstone, value, skippedBytes);
    return next === undefined;
  };
  while (next !== undefined) {
    const [fromMain, fromSub] = next;
    next = undefined;
    values.scan(fromMain, fromSub, endMain, bounded, lengthsOnly);
    if (next !== undefined) yield;
  }
}

export function* scanRecords(
  values: Pick<ValueStore, 'scanRecords'>,
  bucket: string,
  budget: Budget,
  visit: (key: Bytes, value: Bytes) => void,
): Work<void> {
  let next: Bytes | undefined = noBytes;
  const bounded: RecordVisitor = (key, value) => {
    if (budget.left <= 0) next = key.slice();
    else visit(key, value);
    return next === undefined;
  };
  while (next !== undefined) {
    const from = next;
    next = undefined;
    values.scanRecords(bucket, bounded, from);
    if (next !== undefined) yield;
  }
}

/** Visits the keys that are alive at `revision`, `keysMax` per slice, until the visitor returns false. */
export function* scanKeys(index: KeyIndex, revision: number, keysMax: number, visit: KeyVisitor): Work<void> {
  for (let from: Bytes | undefined = noBytes; ; yield) {
    from = index.scan(from, undefined, revision, visit, keysMax);
    if (from === undefined) return;
  }
}

/**
 * Returns whether any key was alive at `revision`. The first key usually matches, but the scan may have to skip
 * millions that were deleted earlier or created later.
 */
export function* isAnyAlive(index: KeyIndex, revision: number, keysMax: number): Work<boolean> {
  if (revision <= 0) return false;
  let found = false;
  yield* scanKeys(index, revision, keysMax, () => {
    found = true;
    return false;
  });
  return found;
}
