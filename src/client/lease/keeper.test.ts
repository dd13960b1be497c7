// Proves: leases outlast slow and hung members, and a late answer counts only from the time of its own request.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { SlowMembers } from '../fixtures/slow-members.js';
import { LeaseKeeper } from './keeper.js';
import { expired, Lease, type LeaseHost } from './lease.js';

function keeping(t: TestContext, ttlSeconds: number, count = 1) {
  const members = new SlowMembers(t, ttlSeconds);
  const keeper = new LeaseKeeper(members, { on() {} } as unknown as Monitor);
  const leases = Array.from({ length: count }, (_, i) => new Lease({} as LeaseHost, BigInt(i), ttlSeconds, 0));
  for (const lease of leases) keeper.keep(lease, 0);
  return { members, keeper, leases, alive: () => leases.filter(({ isAlive }) => isAlive).length };
}

test('a lease is renewed immediately after a slow grant', (t) => {
  t.mock.method(performance, 'now', () => 1200);
  const timer = t.mock.method(globalThis, 'setTimeout', () => undefined);
  const keeper = new LeaseKeeper({} as Caller, { on() {} } as unknown as Monitor);
  keeper.keep({ id: 1n, ttlSeconds: 3, endMs: 3000 } as Lease, 0);
  equal(timer.mock.calls[0]?.arguments[1], 0);
});

for (const [ttlSeconds, answerMs, streams] of [
  [3, 1700, 2],
  [60, 6000, 2],
  [60, 30_000, 5],
] as const)
  test(`a lease of ${ttlSeconds} s lives although each answer takes ${answerMs} ms`, (t) => {
    const { members, keeper, alive } = keeping(t, ttlSeconds);
    members.answerMs = () => answerMs;
    members.pass(10 * ttlSeconds * 1000);
    deepEqual([alive(), members.openMax], [1, streams]);
    keeper.close();
    equal(members.openNow, 0);
  });

test('the last of many leases is renewed too by a member that takes 50 ms for each', (t) => {
  const { members, alive } = keeping(t, 60, 300);
  members.answerMs = () => 50;
  members.pass(300_000);
  equal(alive(), 300);
});

test('a hung member does not keep the late answers of the others from counting', (t) => {
  const { members, alive } = keeping(t, 60);
  members.answerMs = (member) => (member % 3 === 0 ? 1e6 : 6000);
  members.pass(300_000);
  equal(alive(), 1);
});

test('the stream to a hung member is closed as soon as another member has answered', (t) => {
  const { members, alive } = keeping(t, 3);
  members.answerMs = (member) => (member === 0 ? 1e6 : 10);
  members.pass(2100);
  deepEqual([members.openMax, members.openNow], [2, 1]);
  members.pass(10_000);
  equal(alive(), 1);
});

test('a late answer extends a lease from the time of its own request', (t) => {
  const { members, leases } = keeping(t, 60);
  members.answerMs = (member) => (member === 0 ? 30_000 : 1e6);
  members.pass(70_000);
  equal(leases[0]?.endMs, 80_000);
});

test('a late "lease not found" does not end a lease that another member renews', (t) => {
  const { members, alive } = keeping(t, 60);
  members.answerMs = (member) => (member === 0 ? 6000 : 3000);
  members.knowsLeases = (member) => member !== 0;
  members.pass(120_000);
  ok(alive());
});

test('the signal aborts at the end of the TTL, also during the pause between two attempts', (t) => {
  const members = new SlowMembers(t, 0);
  members.answerMs = () => 1e6;
  const lateMs: number[] = [];
  for (let ttlSeconds = 50; ttlSeconds < 150; ttlSeconds++) {
    const lease = new Lease({} as LeaseHost, 1n, ttlSeconds, 0);
    lease.signal.onabort = () => lateMs.push(performance.now() - lease.endMs);
    new LeaseKeeper(members, { on() {} } as unknown as Monitor).keep(lease, 0);
  }
  members.pass(160_000);
  deepEqual(lateMs, Array(100).fill(0));
});

test('a lease that is granted again with the same ID ends the former one, and outlives it', (t) => {
  const { members, keeper, leases, alive } = keeping(t, 4);
  members.pass(300);
  const again = new Lease({} as LeaseHost, 0n, 4, 300);
  keeper.keep(again, 300);
  equal(alive(), 0);
  for (const former of leases) keeper.release(former, expired());
  members.pass(20_000);
  deepEqual([again.isAlive, members.openMax], [true, 1]);
});
