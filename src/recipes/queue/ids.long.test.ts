// Proves: an ID admits one item at a time, and `adding` takes effect with its transaction, in order.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, EtcdError, type Interceptor } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { type Queue, queue } from '../index.js';
import { IdRecords } from './ids.js';
import { QueueLayout } from './layout.js';
import { QueueMonitor } from './monitor.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

async function drain(jobs: Queue): Promise<string> {
  let texts = '';
  while ((await jobs.counts()).ready > 0) {
    const item = await jobs.take();
    texts += item.text();
    await item.done();
  }
  return texts;
}

test('an ID is in use in every state of its item, and free once that is done', async () => {
  const jobs = queue(etcd, 'states');
  const id = 'a/%2F 名\n';
  const isFree = async () => {
    const { results } = await etcd.txn().then(jobs.adding('copy', { id })).commit();
    return results[0] || (await jobs.add('copy', { id, priority: 3 }));
  };
  equal(await jobs.add('a', { id, delayMs: 1 }), true);
  equal(await isFree(), false);
  await (await jobs.take()).release();
  equal(await isFree(), false);
  await (await jobs.take()).release({ delayMs: 1 });
  equal(await isFree(), false);
  const item = await jobs.take();
  deepEqual([item.id, await isFree()], [id, false]);
  await item.done();
  equal(await etcd.count({ prefix: 'states/' }), 0);
  equal(await isFree(), true);
});

test('of many concurrent additions with one ID, one succeeds', async () => {
  const jobs = queue(etcd, 'raced');
  const results = await Promise.all(Array.from({ length: 20 }, () => jobs.add('a', { id: 'a' })));
  deepEqual([results.filter(Boolean).length, await drain(jobs)], [1, 'a']);
});

test('an addition whose response is lost recognizes its own item', async () => {
  let losses = 1;
  const lose: Interceptor = (next) => async (request) => {
    const response = await next(request);
    if (request.method === 'Txn' && losses-- > 0) throw EtcdError.of('noLeader', { isOutcomeUnknown: true });
    return response;
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [lose] });
  deepEqual([await queue(client, 'lost').add('a', { id: 'a' }), await drain(queue(etcd, 'lost'))], [true, 'a']);
});

test('adding runs with its branch, at each commit, and keeps the order of the queue', async () => {
  const jobs = queue(etcd, 'ordered');
  const order = etcd.at('order');
  const txn = etcd
    .txn()
    .if(order.version.equals(0))
    .then(
      order.put(''),
      jobs.adding('b', { id: 'z' }),
      etcd.txn().then(jobs.adding('c')),
      jobs.adding('d', { id: 'y' }),
    )
    .else(jobs.adding('e'));
  await jobs.add('a');
  for (let i = 0; i < 3; i++) await txn.commit();
  await jobs.add('f');
  equal(await drain(jobs), 'abcdeef');
});

test('an item can add the next one when it is done', async () => {
  const jobs = queue(etcd, 'chained');
  await jobs.add('a');
  await (await jobs.take()).done(jobs.adding('b', { id: 'b' }));
  equal(await drain(jobs), 'b');
});

test('an item can pass its ID on to its successor', async () => {
  const [jobs, other, id] = [queue(etcd, 'recurring'), queue(etcd, 'recurring-other'), 'tick'];
  await Promise.all([jobs.add('a', { id }), other.add('x', { id })]);
  await (await jobs.take()).done(queue(etcd, 'recurring').adding('b', { id }), other.adding('y', { id }));
  equal(await jobs.add('copy', { id }), false);
  deepEqual([await drain(jobs), await drain(other)], ['b', 'x']);
  equal(await jobs.add('c', { id }), true);
});

test('commit and done reject an option that belongs to their operations, unless those have it too', async () => {
  const jobs = queue(etcd, 'misplaced');
  await jobs.add('a');
  const item = await jobs.take();
  await using lease = await etcd.lease(60);
  const result = etcd.at('misplaced-result');
  const forAdding = [{ id: 'b' }, { delayMs: 60_000 }, { delay: 1 }, { priority: 1 }, { ttlSeconds: 60 }];
  const cases = [
    ...forAdding.map((options) => [jobs.adding('b'), options] as const),
    ...[{ ttlSeconds: 60 }, { ttl: 60 }, { lease }].map((options) => [result.put(''), options] as const),
  ];
  for (const [operation, options] of cases)
    for (const each of [operation, etcd.txn().else(operation)]) {
      await rejects(
        etcd
          .txn()
          .then(each)
          .commit(options as object),
        /^TypeError: .* has no option/,
      );
      await rejects(item.done(each, options as object), /^TypeError: .* has no option/);
    }
  const [delayed, expiring] = [
    { id: 'b', delayMs: 60_000, timeoutMs: 60_000 },
    { ttlSeconds: 60, timeoutMs: 60_000 },
  ];
  await etcd.txn().then(jobs.adding('b', delayed)).commit(delayed);
  await item.done(result.put('', expiring), expiring);
  deepEqual(await jobs.counts(), { ready: 0, delayed: 1, running: 0, failed: 0 });
});

test('a transaction that was passed to a lost item does not block its start', async () => {
  const jobs = queue(etcd, 'shared-start');
  await jobs.add('a');
  const lease = await etcd.lease(60);
  const item = await jobs.take({ lease });
  await lease.revoke();
  const start = etcd.txn().if(etcd.at('paused').version.equals(0));
  await rejects(item.done(start.then(etcd.at('first').put(''))), /no longer held/);
  equal((await start.then(etcd.at('second').put('')).commit()).succeeded, true);
});

test('the records of IDs are swept only if some are stale, and only those are written', async () => {
  const jobs = queue(etcd, 'swept');
  const add = (id: string) => jobs.add(id, { id });
  await Promise.all(Array.from({ length: 200 }, (_, at) => jobs.add('', { id: `${at}`, delayMs: 3_600_000 })));
  await add('finished');
  const sent = { requests: 0, writes: 0 };
  const observe: Interceptor = (next) => async (call) => {
    const message = JSON.stringify(call.message, (_, value) => (typeof value === 'bigint' ? 0 : value));
    if (message.includes('requestDeleteRange')) sent.writes++;
    const response = await next(call);
    if (++sent.requests === 1) await (await jobs.take()).done();
    return response;
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [observe] });
  const layout = new QueueLayout(client, 'swept');
  const monitor = new QueueMonitor(client, layout);
  const sweep = () => new IdRecords(client, 'swept', layout).deleteStale(monitor, new AbortController().signal);
  await sweep();
  deepEqual(sent, { requests: 2, writes: 0 });

  await add('running');
  await using _ = await jobs.take();
  // A worker of 0.8.0 leaves the record behind.
  await add('stale');
  await etcd.delete({ prefix: 'swept/ready/' });
  await sweep();
  deepEqual([sent.writes, await etcd.count({ prefix: 'swept/ids/' })], [1, 201]);
});

test('read options of a commit do not affect the check of an ID', async () => {
  const txn = etcd.txn().then(queue(etcd, 'read-options').adding('a', { id: 'a' }));
  deepEqual((await txn.commit()).results, [true]);
  for (const options of [{ keysOnly: true }, { maxModRevision: 1 }])
    deepEqual((await txn.commit(options as object)).results, [false]);
});
