// Proves: a waiter is confirmed once the committed entries are applied, and fails if that takes longer than a second.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { AppliedWaits } from './applied-waits.js';

test('confirmed at once, when applied, or failed after a second', () => {
  const results: string[] = [];
  let nowMs = 0;
  const progress = { committed: 5, applied: 5, nowMs: () => nowMs };
  const waits = new AppliedWaits(progress);
  const wait = (name: string) =>
    waits.whenApplied({
      confirmed: () => results.push(`${name} confirmed`),
      failed: (error) => results.push(`${name} ${error}`),
    });
  wait('a');
  progress.committed = 6;
  wait('b');
  nowMs = 500;
  progress.committed = 9;
  wait('c');
  progress.applied = 7;
  waits.check();
  deepEqual(results, ['a confirmed', 'b confirmed']);
  nowMs = 1499;
  waits.check();
  nowMs = 1500;
  waits.check();
  waits.check();
  deepEqual(results.slice(2), ['c timeoutAppliedIndex']);
});
