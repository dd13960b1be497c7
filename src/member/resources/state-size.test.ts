// Proves: the estimate of a quota counts on compression only once there is enough data to show it.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { ValueStore } from '../../mvcc/value-store.js';
import { estimateSizeLimit } from './state-size.js';

const growthBytes = 20e6;
function estimate(sizeBytes: number, diskBytes: number): number {
  const values = { sizeBytes: () => sizeBytes, diskBytes, space: { growthBytes } } as unknown as ValueStore;
  return estimateSizeLimit(values, 1, Number.POSITIVE_INFINITY);
}

test('a first value that is not on the disk yet does not inflate the estimate', () => {
  ok(estimate(100_000, 1000) < 1.1 * growthBytes);
});

test('a large database that compresses well has room for more than the free space', () => {
  equal(Math.round((estimate(4e9, 1e9) - 4e9) / growthBytes), 4);
});
