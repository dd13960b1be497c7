// Proves: retries share their call's deadline, a slow writer gets its turn, and without contention neither costs anything.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startTestedClient } from '../../host/fixtures/member.js';
import { counter, queue, rateLimiter } from '../../recipes/index.js';
import { countingClient } from '../fixtures/counting-client.js';
import { connect, type Etcd, EtcdError, type Interceptor } from '../index.js';

const { etcd, member, access } = await startTestedClient();
const next = (old: { text(): string } | undefined) => `${Number(old?.text() ?? 0) + 1}`;
const indexed = (client: Etcd, prefix: string, unique = false) =>
  client.collection<number>(prefix, undefined, { indexes: { n: { by: (n: number) => n, unique } } });

test('the default timeout covers all retries', async () => {
  const overtake: Interceptor = (send) => async (call) => {
    const response = await send(call);
    await etcd.put('raced/n', '0');
    return response;
  };
  await using client = connect(member.clientUrl, { ...access, requestTimeoutMs: 300, interceptors: [overtake] });
  const ref = client.at('raced/n');
  const calls = [
    client.update('raced/n', next),
    client.stm(async (stm) => stm.put(ref, `${await stm.get(ref).then(() => 1)}`)),
    counter(client, 'raced/n').add(),
    client.txn().then(counter(client, 'raced/n').adding()).commit(),
    indexed(client, 'raced/').put('n', 1),
    indexed(client, 'raced/').delete({ prefix: 'n' }),
  ];
  await Promise.all(calls.map((call) => rejects(call, /deadline exceeded/)));
});

test('the default timeout does not cover a first run of the callback, or an index build', async () => {
  const slowBuild: Interceptor = (send) => async (call) => {
    if ((call.message as { rangeEnd?: Uint8Array }).rangeEnd?.join() === Buffer.from('built0').join())
      await sleep(1100);
    return send(call);
  };
  await using client = connect(member.clientUrl, { ...access, requestTimeoutMs: 1000, interceptors: [slowBuild] });
  await etcd.put('built/old', '1');
  await Promise.all([
    client.update('slow/update', () => sleep(1100, 'a')),
    client.stm((stm) => sleep(1100).then(() => stm.put(client.at('slow/stm'), 'a'))),
    indexed(client, 'built/', true).put('new', 2),
    rejects(
      client.update('slow/limited', () => sleep(100, 'a'), { timeoutMs: 50 }),
      /deadline exceeded/,
    ),
  ]);
  equal(await etcd.count({ prefix: 'slow/' }), 2);
});

test('a slow update gets its turn, without a change that a watch would see', async () => {
  await using slow = connect(member.clientUrl, access);
  let [isDone, updates] = [false, 1];
  const keepBusy = async () => {
    for (; !isDone; updates++, await sleep(10)) await etcd.update('fair/n', next, { timeoutMs: 60_000 });
  };
  const update = slow.update('fair/n', (old) => sleep(150, next(old)), { timeoutMs: 20_000 });
  await Promise.all([keepBusy(), update.finally(() => (isDone = true))]);
  const { pairs } = await etcd.list({ prefix: 'fair' });
  deepEqual(
    pairs.map((pair) => [pair.text(), pair.version]),
    [[`${updates}`, updates]],
  );
});

test("one client's concurrent additions send no more requests than sequential ones", async () => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  const [accounts, signups] = [indexed(client, 'burst/', true), counter(client, 'signups')];
  await accounts.buildIndexes();
  const signUp = (n: number) => {
    const account = accounts.at(`${n}`);
    return client.txn().if(account.version.equals(0)).then(account.put(n), signups.adding()).commit();
  };
  sent.requests = 0;
  await signUp(0);
  const single = sent.requests;
  await Promise.all(Array.from({ length: 30 }, (_, n) => signUp(n + 1)));
  // The rest allows for a look for a claim once a second.
  ok(sent.requests <= 31 * single + 10, `${sent.requests} requests, and ${single} for one`);
  equal(await signups.get(), 31);
});

test('concurrent additions take turns again after one of them has timed out', async () => {
  let [requests, writes] = [0, 0];
  const failOnce: Interceptor = (next) => (call) => {
    requests++;
    const isWrite = Object(call.message).success?.some((op: object) => 'requestPut' in op);
    if (isWrite && writes++ === 5) throw EtcdError.of('contextDeadlineExceeded', { isOutcomeUnknown: true });
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [failOnce] });
  const add = () => client.txn().then(counter(client, 'interrupted').adding()).commit({ timeoutMs: 120_000 });
  await Promise.allSettled(Array.from({ length: 80 }, add));
  equal(await counter(etcd, 'interrupted').get(), 79);
  ok(requests <= 7 * 80, `${requests} requests`);
});

test('uncontended calls send no more requests than in 0.9.0', async () => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  const [plain, unique, jobs] = [indexed(client, 'plain/'), indexed(client, 'unique/', true), queue(client, 'jobs')];
  await Promise.all([plain.buildIndexes(), unique.buildIndexes(), jobs.add('', { id: 'a' })]);
  await using lease = await client.lease(600);
  const item = await jobs.take({ lease });
  const ref = client.at('stm');
  const calls: Record<string, readonly [requests: number, call: () => Promise<unknown>]> = {
    create: [1, () => client.create('a', '')],
    expiringPut: [2, () => client.put('b', '', { ttlSeconds: 60 })],
    update: [2, () => client.update('a', next)],
    stm: [2, () => client.stm((stm) => stm.get(ref).then(() => stm.put(ref, '')))],
    indexedPut: [2, () => plain.put('a', 1)],
    indexedUpdate: [2, () => plain.update('a', () => 2)],
    failedCreate: [1, () => plain.create('a', 3)],
    uniquePut: [4, () => unique.put('a', 1)],
    find: [3, () => unique.find('n', 1)],
    indexedDelete: [2, () => unique.delete('a')],
    add: [2, () => counter(client, 'n').add()],
    tryAcquire: [3, () => rateLimiter(client, 'rate', { limit: 9, intervalMs: 1000 }).tryAcquire()],
    adding: [2, () => client.txn().if(ref.version.equals(1)).then(jobs.adding(''), jobs.adding('')).commit()],
    done: [1, () => item.done(ref.put(''))],
  };
  for (const [name, [requests, call]] of Object.entries(calls)) {
    const before = sent.requests;
    await call();
    ok(sent.requests - before <= requests, `${name} has sent ${sent.requests - before} requests`);
  }
});
