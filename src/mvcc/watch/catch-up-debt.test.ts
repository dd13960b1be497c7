// Proves: watchers that are behind get several slices for each slice of applying, but only while their slices are fast.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { CatchUpDebt } from './catch-up-debt.js';
import { usualLimits } from './hub-limits.js';

const [turns, changesPerTurn] = [100, 500];

/** Each turn pays what is due, applies a slice, and gives the watchers their usual slice. Returns the extra ones. */
function extraSlices(sliceMs: number): number {
  const debt = new CatchUpDebt(usualLimits);
  let extra = 0;
  for (let turn = 0; turn < turns; turn++) {
    for (; debt.isDue; extra++) debt.paid(sliceMs);
    for (let i = 0; i < changesPerTurn; i++) debt.changed(100);
    debt.committed(true);
    debt.paid(sliceMs);
  }
  return extra;
}

test('fast slices keep pace with the changes', () => ok(extraSlices(2) > 2.5 * turns));

test('a change delays applying by at most 80 µs, however slow the slices are', () => {
  for (const sliceMs of [0, 2, 10, 11, 15, 33, 100])
    ok(extraSlices(sliceMs) * sliceMs <= 0.08 * turns * changesPerTurn, `slices of ${sliceMs} ms`);
  equal(extraSlices(330), 0);
});
