// Proves: an ID admits one item at a time, and `adding` takes effect with its transaction, in order.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, EtcdError, type Interceptor } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { type Queue, queue } from '../index.js';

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
