// Proves: writes block the main thread only where that is cheaper than the thread pool.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { WritePlacement } from './write-placement.js';

/** Returns how many of 2,000 writes have blocked. */
function blocking(length: number, times: { diskMs: number; idleMs: number }, placement = new WritePlacement()): number {
  let count = 0;
  for (let i = 0; i < 2000; i++) {
    if (placement.shouldBlock(length)) {
      placement.recordBlocked(times.diskMs);
      count++;
    } else placement.recordPooled(times.idleMs);
  }
  return count;
}

const quiet = { diskMs: 0.2, idleMs: 0.25 };
const busy = { diskMs: 1.5, idleMs: 5 };

test('with free cores and a quick disk, only short writes block', () => {
  ok(blocking(500, quiet) > 1990);
  equal(blocking(50_000, quiet), 0);
});

test('on a busy machine, long writes block too, until it is quiet again', () => {
  const placement = new WritePlacement();
  ok(blocking(50_000, busy, placement) > 1800);
  ok(blocking(50_000, quiet, placement) < 300);
  equal(blocking(50_000, quiet, placement), 0);
  equal(blocking(1_000_000, busy), 0);
});

test('a slow disk is only tried now and then', () => {
  for (const length of [500, 50_000]) ok(blocking(length, { diskMs: 3, idleMs: 3.1 }) < 20);
  equal(blocking(50_000, { diskMs: 200, idleMs: 200 }), 0);
});

test('a main thread that has other work does not wait for long writes', () => {
  equal(blocking(50_000, { diskMs: 2, idleMs: 0 }), 0);
});
