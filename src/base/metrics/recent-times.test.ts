// Proves: the median and the 99th percentile are within 4 % of the exact ones, or within a microsecond.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../fixtures/seeds.js';
import { RecentTimes } from './recent-times.js';

test('percentiles agree with a sorted list', () => {
  forSeeds(100, (random) => {
    const times = new RecentTimes();
    const all = Array.from(
      { length: 1 + random.below(500) },
      () => (random.below(1000) * 2 ** random.below(20)) / 1000,
    );
    for (const each of all) times.observe(each);
    const { count, p50Ms, p99Ms } = times.take();
    const sorted = all.toSorted((a, b) => a - b);
    const exact = (share: number) => sorted[Math.ceil(sorted.length * share) - 1] as number;
    for (const [found, share] of [
      [p50Ms, 0.5],
      [p99Ms, 0.99],
    ] as const) {
      const off = Math.abs(found - exact(share));
      ok(off <= Math.max(0.0011, exact(share) * 0.04), `${found} is not ${exact(share)}`);
    }
    deepEqual(count, all.length);
  });
});

test('each look starts again', () => {
  const times = new RecentTimes();
  times.observe(Number.MAX_VALUE);
  times.take();
  deepEqual(times.take(), { count: 0, p50Ms: Number.NaN, p99Ms: Number.NaN });
});
