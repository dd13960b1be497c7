// Proves: an overdue renewal is scheduled without a negative delay, which Node would warn about.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { LeaseKeeper } from './keeper.js';
import type { Lease } from './lease.js';

test('a lease is renewed immediately after a slow grant', (t) => {
  t.mock.method(performance, 'now', () => 1200);
  const timer = t.mock.method(globalThis, 'setTimeout', () => undefined);
  const keeper = new LeaseKeeper({} as Caller, { on() {} } as unknown as Monitor);
  keeper.keep({ id: 1n, ttlSeconds: 3, endMs: 3000 } as Lease, 0);
  equal(timer.mock.calls[0]?.arguments[1], 0);
});
