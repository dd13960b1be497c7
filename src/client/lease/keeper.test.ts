// Proves: renewals are scheduled so that a slow member reaches every lease, and a lease that is not renewed ends on time.
import { deepEqual, equal } from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import type { Caller, StreamEvents } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { LeaseKeeper } from './keeper.js';
import { Lease, type LeaseHost } from './lease.js';

/** Mocks the clock, and returns a function that advances it. */
function clock(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  return (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) t.mock.timers.tick(10);
  };
}

/** Returns a function that keeps a lease, at a member that answers a stream's renewals one by one, as etcd does. */
function keeping(TTL: number, responseMs: number) {
  const open = (_method: unknown, events: StreamEvents<object>) => {
    let busyUntilMs = 0;
    const send = (request: object) => {
      busyUntilMs = Math.max(busyUntilMs, Date.now()) + responseMs;
      setTimeout(() => events.message({ ...request, TTL }), busyUntilMs - Date.now());
    };
    return { send, cancel() {} };
  };
  const keeper = new LeaseKeeper({ open } as unknown as Caller, { on() {} } as unknown as Monitor);
  return (id: number) => {
    const lease = new Lease({} as LeaseHost, BigInt(id), TTL, Date.now());
    keeper.keep(lease, Date.now());
    return lease;
  };
}

test('a lease is renewed immediately after a slow grant', (t) => {
  t.mock.method(performance, 'now', () => 1200);
  const timer = t.mock.method(globalThis, 'setTimeout', () => undefined);
  const keeper = new LeaseKeeper({} as Caller, { on() {} } as unknown as Monitor);
  keeper.keep({ id: 1n, ttlSeconds: 3, endMs: 3000 } as Lease, 0);
  equal(timer.mock.calls[0]?.arguments[1], 0);
});

test('the last of many leases is renewed too by a member that takes 50 ms for each', (t) => {
  const pass = clock(t);
  const keep = keeping(60, 50);
  const leases = Array.from({ length: 300 }, (_, id) => keep(id));
  pass(300_000);
  equal(leases.filter(({ isAlive }) => isAlive).length, 300);
});

test('the signal aborts at the end of the TTL, also during the pause between two attempts', (t) => {
  const pass = clock(t);
  const lateMs: number[] = [];
  for (let ttlSeconds = 50; ttlSeconds < 150; ttlSeconds++) {
    const lease = keeping(ttlSeconds, 1e6)(1);
    lease.signal.onabort = () => lateMs.push(performance.now() - lease.endMs);
  }
  pass(160_000);
  deepEqual(lateMs, Array(100).fill(0));
});

test('a lease that is granted again with the same ID outlives the former one', (t) => {
  const pass = clock(t);
  const keep = keeping(4, 10);
  keep(1);
  pass(300);
  const again = keep(1);
  pass(20_000);
  equal(again.isAlive, true);
});

test('a connection that breaks during one renewal renews the leases that await no answer too', (t) => {
  const pass = clock(t);
  const sent: bigint[] = [];
  const monitor = Object.assign(new EventEmitter(), { state: 'connecting' });
  const open = () => ({ send: ({ ID }: { ID: bigint }) => sent.push(ID), cancel() {} });
  const keeper = new LeaseKeeper({ open } as unknown as Caller, monitor as unknown as Monitor);
  keeper.keep(new Lease({} as LeaseHost, 1n, 3, 0), 0);
  keeper.keep(new Lease({} as LeaseHost, 2n, 3600, 0), 0);
  pass(1400);
  deepEqual(sent, [1n]);
  monitor.emit('disconnect');
  pass(200);
  deepEqual(sent, [1n, 2n]);
});

test("short leases survive etcd's proxy, which answers only when its own renewal is due", (t) => {
  const pass = clock(t);
  const leases = [2, 3, 4].map((TTL) => {
    const periodMs = TTL === 2 ? 1010 : 1510;
    const open = (_method: unknown, events: StreamEvents<object>) => ({
      send: (request: object) =>
        setTimeout(() => events.message({ ...request, TTL }), periodMs - (Date.now() % periodMs)),
      cancel() {},
    });
    const lease = new Lease({} as LeaseHost, 1n, TTL, 0);
    new LeaseKeeper({ open } as unknown as Caller, { on() {} } as unknown as Monitor).keep(lease, 0);
    return lease;
  });
  pass(60_000);
  deepEqual(
    leases.map(({ isAlive }) => isAlive),
    [true, true, true],
  );
});

for (const TTL of [4, 5, 7, 10, 20])
  test(`a lease of ${TTL} s behind etcd's proxy survives an outage of 45 % of that, in any round`, (t) => {
    const pass = clock(t);
    const periodMs = Math.ceil((TTL * 1000) / 3 / 500) * 500;
    const leases = Array.from({ length: 25 }, (_, outageRound) => {
      const responsesMs = Array.from(
        { length: 40 },
        (_, round) => round * periodMs + (round > outageRound ? TTL * 450 : 0),
      );
      const waitMs = () => (responsesMs.find((ms) => ms > Date.now()) ?? 0) - Date.now();
      const open = (_method: unknown, events: StreamEvents<object>) => ({
        send: (request: object) => setTimeout(() => events.message({ ...request, TTL }), waitMs()),
        cancel() {},
      });
      const lease = new Lease({} as LeaseHost, 1n, TTL, 0);
      new LeaseKeeper({ open } as unknown as Caller, { on() {} } as unknown as Monitor).keep(lease, 0);
      return lease;
    });
    pass(30 * periodMs);
    equal(leases.filter(({ isAlive }) => !isAlive).length, 0);
  });

test('leases survive a member that needs almost half of their TTL to renew them all', (t) => {
  const pass = clock(t);
  const leases = [1, 2, 10, 29].flatMap((count) => {
    const keep = keeping(6, 2900 / count);
    return Array.from({ length: count }, (_, id) => keep(id));
  });
  pass(120_000);
  equal(leases.filter(({ isAlive }) => !isAlive).length, 0);
});
