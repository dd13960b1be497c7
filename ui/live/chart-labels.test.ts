// Proves: labels of events stay inside the chart and apart, and the newest ones win.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { placeLabels } from './chart-labels';

const place = (width: number, ...positions: number[]) =>
  placeLabels(
    positions.map((x) => ({ text: '', x, width })),
    { left: 0, width: 600 },
    5,
  ).map(({ left, row }) => `${left} in ${row}`);

test('close events take separate rows, until there is none left', () => {
  deepEqual(place(100, 10, 560, 570, 580, 590), ['485 in 0', '475 in 1', '465 in 2', '15 in 0']);
});

test('a long label stays inside the chart', () => {
  deepEqual([place(500, 300), place(601, 300)], [['0 in 0'], []]);
});
