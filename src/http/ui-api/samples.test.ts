// Proves: the ring holds the newest rows in order, and periods without a sample are gaps.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Samples } from './samples.js';

const rowsOf = (samples: Samples<'a'>, count = 9) => samples.newest(count).columns.a;

test('old rows make room for new ones', () => {
  const samples = new Samples(['a'], 3);
  deepEqual(samples.newest(9), { last: 0, columns: { a: [] } });
  for (let period = 10; period < 15; period++) samples.add(period, { a: period });
  deepEqual(samples.newest(9), { last: 14, columns: { a: [12, 13, 14] } });
  deepEqual(rowsOf(samples, 1), [14]);
});

test('a missed period is a gap, and a long gap starts again', () => {
  const samples = new Samples(['a'], 4);
  samples.add(10, { a: 1 });
  samples.add(12, { a: 2 });
  deepEqual(rowsOf(samples), [1, Number.NaN, 2]);
  samples.add(30, { a: 3 });
  deepEqual(rowsOf(samples), [3]);
});

test('a clock that was set back starts again', () => {
  const samples = new Samples(['a'], 4);
  samples.add(10, { a: 1 });
  samples.add(8, { a: 2 });
  deepEqual(rowsOf(samples), [2]);
});
