// Proves: the remaining time of a long lease is recorded once per interval while this member leads, and that of other
// leases never.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaseId } from '../base/ids.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Checkpointer } from './checkpointer.js';
import { Deadlines } from './deadlines.js';
import { LeaseStore } from './store.js';

test('long leases are recorded once per interval, while leading', () => {
  let nowMs = 0;
  const store = new LeaseStore(new MemoryValues(), 2);
  const deadlines = new Deadlines(store, () => nowMs);
  store.grant(1n as LeaseId, 1000);
  const proposed: string[] = [];
  const checkpointer = new Checkpointer({
    store,
    deadlines,
    intervalMs: 300_000,
    propose: (batch) => {
      for (const { id, remainingSeconds } of batch) {
        proposed.push(`${nowMs / 1000}: ${id} ${remainingSeconds}`);
        store.checkpoint(id, remainingSeconds, true);
      }
    },
  });
  store.grant(2n as LeaseId, 300); // Not longer than the interval.
  const run = (untilMs: number) => {
    for (; nowMs < untilMs; nowMs += 500) checkpointer.tick(nowMs);
  };
  run(400_000);
  deepEqual(proposed, []);
  deadlines.promote(0); // At 400 s, so due at 1,400 s.
  run(650_000);
  deadlines.renew(store.slotOf(1n as LeaseId));
  run(1_100_000);
  // Checked at 400 (first seen), 700 and 1,000.
  deepEqual(proposed, ['700: 1 950', '1000: 1 650']);
  for (let i = 0; i < 40; i++) store.grant(BigInt(100 + i) as LeaseId, 2000);
  deadlines.demote();
  run(2_000_000);
  deepEqual(proposed.length, 2);
});

test('a lease that a leader inherits with little time left is recorded again after a renewal', () => {
  let nowMs = 0;
  const store = new LeaseStore(new MemoryValues(), 2);
  const deadlines = new Deadlines(store, () => nowMs);
  const id = 1n as LeaseId;
  store.grant(id, 1000);
  store.checkpoint(id, 100, true);
  const remaining: number[] = [];
  const checkpointer = new Checkpointer({
    store,
    deadlines,
    intervalMs: 300_000,
    propose: (batch) => remaining.push(...batch.map(({ remainingSeconds }) => remainingSeconds)),
  });
  deadlines.promote(0);
  checkpointer.tick(nowMs);
  store.checkpoint(id, 0, true);
  deadlines.renew(store.slotOf(id));
  for (; nowMs < 400_000; nowMs += 500) checkpointer.tick(nowMs);
  deepEqual(remaining, [700]);
});
