// Proves: a forecast follows steady growth, and stays silent where the metrics do not support one.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forecastOf } from './forecast';

const row = (length: number, at: (i: number) => number | null) => Array.from({ length }, (_, i) => at(i));

test('the line through the last day skips minutes without a size', () => {
  const minutes = row(40, (i) => (i % 2 === 0 ? null : 1000 * i));
  deepEqual(forecastOf(minutes, 40_000, 40_000 + 2 * 1_440_000), {
    bytesPerDay: 1_440_000,
    measuredSeconds: 1200,
    fullInSeconds: 2 * 86_400,
  });
});

test('nine minutes are too few', () => {
  const minutes = row(60, (i) => (i > 50 ? 1000 * i : null));
  equal(forecastOf(minutes, 60_000, 1e9), undefined);
});

test('a database that does not grow, or has no quota, never gets full', () => {
  const [flat, growing] = [row(10, () => 5000), row(10, (i) => 1000 * i)];
  deepEqual(forecastOf(flat, 5000, 1e9), { bytesPerDay: 0, measuredSeconds: 600, fullInSeconds: undefined });
  deepEqual(forecastOf(growing, 9000, null), {
    bytesPerDay: 1_440_000,
    measuredSeconds: 600,
    fullInSeconds: undefined,
  });
});
