// Proves: a rebalance moves the fewest streams that make the members even, and is suggested only if it would act.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { hasLostStreams, isEven, isSkewed, planRebalance } from './clients.js';

test('even means within 10 % of the mean, or as close as whole streams allow', () => {
  for (const streams of [[], [7], [0, 0, 0], [18, 20, 22], [1, 0, 0], [2, 2, 1]]) ok(isEven(streams), `${streams}`);
  for (const streams of [
    [17, 21, 22],
    [23, 19, 18],
    [2, 0, 0],
    [46, 14, 0],
  ])
    ok(!isEven(streams), `${streams}`);
});

test('a round has lost streams if a quarter of the moved ones are missing', () => {
  ok(hasLostStreams([6, 0, 0], 4, [2, 0, 0]) && hasLostStreams([3, 0, 0], 2, [1, 1, 0]));
  ok(!hasLostStreams([60, 0, 0], 40, [20, 19, 19]) && !hasLostStreams([3, 0, 0], 0, [2, 0, 0]));
});

test('members above their share end the excess, and only those below it accept streams', () => {
  deepEqual(planRebalance([46, 14, 0]), [
    { move: 26, isFull: true },
    { move: 0, isFull: false },
    { move: 0, isFull: false },
  ]);
  deepEqual(
    planRebalance([0, 3, 5]).map(({ move }) => move),
    [0, 0, 2],
  );
});

test('every plan ends even if the streams go to the emptiest member that accepts them', () => {
  const counts = [0, 1, 2, 5, 19, 20, 21, 60];
  for (const before of counts.flatMap((a) => counts.flatMap((b) => counts.map((c) => [a, b, c])))) {
    const members = planRebalance(before).map((order, i) => ({ ...order, streams: (before[i] ?? 0) - order.move }));
    for (let left = members.reduce((sum, { move }) => sum + move, 0); left > 0; left--) {
      const [emptiest] = members.filter(({ isFull }) => !isFull).sort((a, b) => a.streams - b.streams);
      ok(emptiest !== undefined);
      emptiest.streams++;
    }
    ok(isEven(members.map(({ streams }) => streams)), `${before}`);
    ok(!(isSkewed(before) && isEven(before)), `${before}`);
  }
});

test('what a rolling restart leaves is skewed, unlike chance or a few streams', () => {
  for (const streams of [
    [46, 14, 0],
    [30, 30, 0],
  ])
    equal(isSkewed(streams), true);
  for (const streams of [[], [500], [26, 19, 15], [9, 0, 0], [360, 330, 310]]) equal(isSkewed(streams), false);
});
