// Proves: no lost item, dead worker, large item or outage blocks a queue or ends a worker's loop.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, EtcdError, type Interceptor, LockEndedError } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { untilThere } from '../fixtures/until-there.js';
import { queue } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });
const soon = { timeoutMs: 30_000 };

test('an item that was lost, or whose result was rejected, can be released', async () => {
  const jobs = queue(etcd, 'lost');
  await jobs.addAll(['a', 'b', 'c']);
  const [a, b, c] = [await jobs.take(), await jobs.take(), await jobs.take()];
  await etcd.delete({ prefix: 'lost/worker/' });
  await rejects(a.done(), LockEndedError);
  await rejects(b.done(etcd.at('result').put(new Uint8Array(1_700_000))), /too large/);
  for (const item of [a, b, c]) await item.release({ delayMs: 1 });
  equal((await jobs.take(soon)).text(), 'a');
});

for (const startsWhen of [undefined, { size: 1 }])
  test(`idle workers that have died hold up no item, ${startsWhen ? 'with' : 'without'} a start condition`, async () => {
    const name = startsWhen ? 'gated' : 'idle';
    const lease = await etcd.leases.grant(600);
    for (const dead of ['a', 'b', 'c']) await etcd.put(`${name}/idle/${dead}`, '', { lease });
    const jobs = queue(etcd, name, { startsWhen });
    const taking = jobs.take(soon);
    await untilThere(etcd, `${name}/idle/`, 4);
    await jobs.add('a');
    await using item = await taking;
    equal(item.text(), 'a');
    await untilThere(etcd, `${name}/idle/`, 3);
  });

test('the largest item that is accepted can be taken, released and done', async () => {
  const keys = etcd.namespace('long/'.repeat(100));
  const jobs = queue(keys, 'jobs');
  let [fits, tooLarge] = [1_500_000, 1_600_000];
  while (tooLarge - fits > 16) {
    const size = (fits + tooLarge) >> 1;
    await jobs.add(new Uint8Array(size)).then(
      () => (fits = size),
      () => (tooLarge = size),
    );
    await keys.delete({ prefix: 'jobs/' });
  }
  await jobs.add(new Uint8Array(fits));
  await (await jobs.take(soon)).release({ delayMs: 1 });
  await (await jobs.take(soon)).done();
  equal(await keys.count({ prefix: 'jobs/' }), 0);
});

test('items that are due together are moved within a low request limit', async () => {
  const limit: Interceptor = (next) => (request) => {
    const { success = [] } = request.message as { success?: unknown[] };
    return success.length > 6 ? Promise.reject(EtcdError.of('tooManyOps')) : next(request);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [limit] });
  const jobs = queue(client, 'due');
  await queue(etcd, 'due').addAll([...'abcd'], { delayMs: 1 });
  const taken: unknown[] = [];
  for await (const item of jobs.items(soon)) {
    await item.done();
    if (taken.push(item.text()) === 4) break;
  }
  deepEqual(taken, [...'abcd']);
});

test("an addition gives up after the client's timeout", async () => {
  await using client = connect(member.clientUrl, {
    ...access,
    requestTimeoutMs: 200,
    interceptors: [() => () => Promise.reject(EtcdError.of('noLeader'))],
  });
  await rejects(queue(client, 'jobs').add('a'), /deadline exceeded.*no leader/);
});

test('the later batches of addAll outwait a rate limit, unless the call has its own timeout', async () => {
  let limitedUntilMs = 0;
  const limit: Interceptor = (next) => async (call) => {
    if (call.method !== 'Txn') return next(call);
    if (performance.now() < limitedUntilMs) throw EtcdError.of('rateExceeded');
    limitedUntilMs = performance.now() + 3000;
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, requestTimeoutMs: 2000, interceptors: [limit] });
  const values = Array.from({ length: 70 }, () => 'a');
  await queue(client, 'paced').addAll(values);
  equal(await queue(etcd, 'paced').size(), 70);
  limitedUntilMs = 0;
  await rejects(queue(client, 'paced').addAll(values, { timeoutMs: 1000 }), /first 60 of 70.*rate limit/);
});
