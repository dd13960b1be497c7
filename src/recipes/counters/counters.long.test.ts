// Proves: counters and rate limiters are exact across clients, batch their calls, and report what may have been applied.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { countingClient } from '../../client/fixtures/counting-client.js';
import { connect, EtcdError } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { counter } from './counter.js';
import { rateLimiter } from './rate-limiter.js';

const { etcd, member, access } = await startTestedClient();
const times = <Result>(length: number, call: (at: number) => Promise<Result>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));
const hour = 3_600_000;

test('1,000 concurrent increments take at most 20 requests, and each gets its own result', async (t) => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  const results = await times(1000, () => counter(client.namespace('batched/'), 'n').add());
  t.diagnostic(`${sent.requests} requests`);
  ok(sent.requests <= 20, `${sent.requests} requests`);
  deepEqual(results, await times(1000, async (at) => at + 1));
  equal((await etcd.get('batched/n'))?.text(), '1000');
});

test('several clients share a counter, and namespaces do not', async () => {
  await using other = connect(member.clientUrl, access);
  const add = async (at: number) => sleep(at % 20).then(() => counter(at % 2 ? etcd : other, 'shared').add(2));
  const [results, inner] = await Promise.all([times(200, add), counter(etcd.namespace('in/'), 'shared').add(-1)]);
  deepEqual([new Set(results).size, await counter(etcd, 'shared').get(), inner], [200, 400, -1]);
  equal(await counter(etcd, 'absent').get(), 0);
});

test('a counter takes and keeps a lease', async () => {
  const expiring = counter(etcd, 'expiring');
  await expiring.add(1, { ttlSeconds: 90 });
  await expiring.add();
  equal((await etcd.leases.status((await etcd.get('expiring'))?.lease ?? 0n)).ttlSeconds, 91);
  await using lease = await etcd.lease(60);
  await expiring.add(1, { lease });
  await lease.revoke();
  equal(await expiring.get(), 0);
});

test('a counter with a TTL needs a new lease only when too little of the old one is left', async () => {
  await using other = connect(member.clientUrl, access);
  const leaseAfter = async (client: typeof etcd, name: string, ttlSeconds: number) => {
    await counter(client, name).add(1, { ttlSeconds });
    return (await etcd.get(name))?.lease ?? 0n;
  };
  const leases = new Set<bigint>();
  for (let i = 0; i < 10; i++) leases.add(await leaseAfter(i % 2 ? etcd : other, 'daily', 86_400));
  deepEqual([leases.size, await counter(etcd, 'daily').get()], [1, 10]);
  const short = await leaseAfter(etcd, 'daily', 60);
  equal((await etcd.leases.status(short)).ttlSeconds, 61);
  await sleep(1100);
  ok((await leaseAfter(etcd, 'daily', 60)) !== short);
});

test('a bad call fails alone, and a foreign value is not overwritten', async () => {
  const bad = counter(etcd, 'bad');
  const stop = new AbortController();
  const calls = [
    bad.add(),
    rejects(bad.add(Number.MAX_SAFE_INTEGER), RangeError),
    rejects(bad.add(0.5), TypeError),
    rejects(bad.add(1, { ttlSeconds: -1 }), TypeError),
    rejects(bad.add(1, { ttl: 1 } as object), TypeError),
    rejects(bad.add(1, { lease: 123n }), /lease not found/),
    rejects(bad.add(1, { signal: stop.signal }), /stop/),
    bad.add(),
  ];
  stop.abort(new Error('stop'));
  await Promise.all(calls);
  equal(await bad.get(), 2);
  for (const value of ['', '1.5', 'many']) {
    await etcd.put('bad', value);
    await rejects(bad.add(), /not a safe integer/);
  }
});

test('a timeout is an unknown outcome only for a call whose write was sent', async () => {
  const { promise: sent, resolve: onSent } = withResolvers();
  const { promise: released, resolve: release } = withResolvers();
  await using slow = connect(member.clientUrl, {
    ...access,
    interceptors: [
      (next) => async (request) => {
        const response = await next(request);
        if (request.method !== 'Txn') return response;
        onSent();
        await released;
        return response;
      },
    ],
  });
  await slow.get('slow');
  const isUnknown = (call: Promise<unknown>) => call.catch((it) => it instanceof EtcdError && it.is('outcomeUnknown'));
  const add = (timeoutMs: number) => counter(slow, 'slow').add(1, { timeoutMs });
  const [first, patient] = [isUnknown(add(2000)), add(60_000)];
  await sent;
  deepEqual([await isUnknown(add(10)), await first], [false, true]);
  release();
  deepEqual([await patient, await counter(etcd, 'slow').get()], [2, 2]);
});

function withResolvers() {
  let resolve = () => {};
  const promise = new Promise<void>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

test('clients share a rate limit, in few requests and with one lease', async () => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  const limiter = (at: number) => rateLimiter(at % 2 ? etcd : client, 'limit', { limit: 10, intervalMs: 10 * hour });
  deepEqual(await limiter(0).tryAcquire(3), { allowed: true, remaining: 7, retryAfterMs: 0 });
  const lease = (await etcd.get('limit'))?.lease ?? 0n;
  const results = await times(1000, (at) => limiter(at).tryAcquire());
  equal(results.filter(({ allowed }) => allowed).length, 7);
  ok(sent.requests <= 20, `${sent.requests} requests`);
  const { retryAfterMs } = await limiter(0).tryAcquire(2);
  ok(retryAfterMs > 1.9 * hour && retryAfterMs <= 2 * hour, `${retryAfterMs}`);
  equal((await etcd.get('limit'))?.lease, lease);
  equal((await etcd.leases.status(lease)).ttlSeconds, 20 * 3600);
  await rejects(limiter(0).acquire(1, { timeoutMs: 50 }), /deadline exceeded/);
  await rejects(limiter(0).acquire(11), RangeError);
  throws(() => rateLimiter(etcd, 'limit', { limit: 0, intervalMs: 1 }), TypeError);
});

test('acquire waits for the refill, even if another clock was far ahead', async () => {
  await using client = connect(member.clientUrl, access);
  await etcd.put('ahead', JSON.stringify({ used: 2, atMs: Date.now() + hour, expiresAtMs: 0 }));
  const startedMs = performance.now();
  await times(4, () => rateLimiter(client, 'ahead', { limit: 2, intervalMs: 200 }).acquire(1, { timeoutMs: 60_000 }));
  ok(performance.now() - startedMs >= 398);
});

test('limiters with one name and different rates keep their own limits', async () => {
  await etcd.put('rates', JSON.stringify({ used: 1, atMs: Date.now(), expiresAtMs: 0 }));
  const hourly = rateLimiter(etcd, 'rates', { limit: 3, intervalMs: hour });
  const burst = rateLimiter(etcd, 'rates', { limit: 1000, intervalMs: 1 });
  const allowed = [];
  for (let at = 0; at < 4; at++, await sleep(3))
    allowed.push([(await hourly.tryAcquire()).allowed, (await burst.tryAcquire()).allowed]);
  deepEqual(
    allowed,
    [true, true, false, false].map((each) => [each, true]),
  );
  equal((await etcd.leases.status((await etcd.get('rates'))?.lease ?? 0n)).ttlSeconds, 2 * 3600);
});
