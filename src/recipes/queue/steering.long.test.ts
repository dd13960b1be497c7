// Proves: failed attempts are reported, and an item can be limited in time, failed, postponed, looked up and canceled.
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Interceptor, LockEndedError } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { untilThere } from '../fixtures/until-there.js';
import { type FailedAttempt, type Item, type Queue, type QueueWorker, queue } from '../index.js';

const { member, etcd, admin, access } = await startTestedClient({ heartbeatMs: 20 });
const hourMs = 3_600_000;

function reportsOf(worker: QueueWorker): FailedAttempt[] {
  const reports: FailedAttempt[] = [];
  worker.on('attemptFailed', (report) => reports.push(report));
  return reports;
}

const summaryOf = ({ item, attempt, error, isFinal }: FailedAttempt) =>
  `${item.id} ${attempt} ${isFinal ? 'final' : 'retried'}: ${(error as Error).message}`;

async function stateOf(jobs: Queue, id: string): Promise<string | undefined> {
  const found = await jobs.get(id);
  return found && `${found.state} ${found.attempts}`;
}

test('each failed attempt is reported once, however it fails', async () => {
  const jobs = queue(etcd, 'reported');
  await jobs.add('a', { id: 'a' });
  const lease = await etcd.lease(60);
  await jobs.take({ lease });
  await lease.revoke();
  const thrown = new Error('thrown', { cause: new Error('cause') });
  const handler = async (item: Item) => {
    if (item.attempt === 2) throw thrown;
    if (item.attempt === 3) await item.done(etcd.at('result').put(new Uint8Array(4 << 20)));
    await item.fail(new Error('hopeless', { cause: 404 }));
    throw new Error('this no longer matters');
  };
  await using worker = jobs.work(handler, { attempts: 9, backoff: () => 0 });
  const reports = reportsOf(worker);
  await untilThere(etcd, 'reported/failed/', 1);
  await worker.close();
  match(
    reports.map(summaryOf).join('\n'),
    /^a 1 retried: .*died.*\na 2 retried: thrown\na 3 retried: .*larger than max.*\na 4 final: hopeless$/,
  );
  equal(reports[1]?.error, thrown);
  const found = await jobs.get('a');
  ok(found?.state === 'failed');
  deepEqual([found.error, found.attempts, await found.retry()], ['hopeless: 404', 4, true]);
});

test('a handler that hangs loses its item and its slot at the time limit', async () => {
  const jobs = queue(etcd, 'hung');
  await jobs.add('hangs', { id: 'hangs' });
  await jobs.add('slow', { id: 'slow' });
  const hung: Item[] = [];
  const handler = (item: Item) => (item.id === 'slow' ? sleep(60) : new Promise(() => hung.push(item)));
  const timeLimitMs = ({ id }: Item) => (id === 'slow' ? hourMs : 20);
  const worker = jobs.work(handler, { attempts: 2, backoff: () => 1, timeLimitMs });
  const reports = reportsOf(worker);
  await untilThere(etcd, 'hung/failed/', 1);
  await untilThere(etcd, 'hung/ids/', 1);
  await worker.close();
  const texts = ['1 retried', '2 final'].map((attempt) => `hangs ${attempt}: the time limit of 20 ms has passed`);
  deepEqual(reports.map(summaryOf), texts);
  for (const item of hung) {
    equal(item.signal.reason.cause.name, 'TimeoutError');
    for (const late of [item.done(etcd.at('late').put('')), item.fail('no'), item.postpone({ delayMs: 1 })])
      await rejects(late, LockEndedError);
  }
  deepEqual([await etcd.count('late'), await stateOf(jobs, 'hangs')], [0, 'failed 2']);
});

test('a handler that blocks the event loop past its limit cannot finish, and closing waits for the record', async () => {
  const jobs = queue(etcd, 'blocked');
  for (const id of ['calls done', 'returns']) await jobs.add('', { id });
  const handler = (item: Item) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    return item.id === 'calls done' && item.done();
  };
  const worker = jobs.work(handler, { attempts: 1, timeLimitMs: 10 });
  for (const id of ['calls done', 'returns']) equal((await once(worker, 'attemptFailed'))[0].item.id, id);
  await worker.close();
  equal((await jobs.counts()).failed, 2);
});

test('an item that is done in time stays done, although its handler goes on', async () => {
  const jobs = queue(etcd, 'in-time');
  await jobs.add('a', { id: 'a' });
  const worker = jobs.work((item) => item.done().then(() => new Promise(() => {})), { timeLimitMs: 100 });
  const reports = reportsOf(worker);
  await untilThere(etcd, 'in-time/ids/', 0);
  await worker.close();
  deepEqual([reports, await jobs.get('a')], [[], undefined]);
});

test('a postponement uses no attempt, also across a crash, and keeps the ID', async () => {
  const jobs = queue(etcd, 'postponed');
  await jobs.add('a', { id: 'a' });
  for (const delayMs of [1, 0, 1]) await (await jobs.take()).postpone({ delayMs });
  const lease = await etcd.lease(60);
  equal((await jobs.take({ lease })).attempt, 1);
  await lease.revoke();
  const item = await jobs.take();
  await item.postpone({ delayMs: hourMs });
  await rejects(item.done(), LockEndedError);
  deepEqual([item.attempt, await stateOf(jobs, 'a'), await jobs.add('b', { id: 'a' })], [2, 'delayed 1', false]);
  ok(Math.abs(Number((await jobs.get('a'))?.dueAt) - Date.now() - hourMs) < 60_000);
});

test('an item is found in each state, and canceled only while it waits', async () => {
  const jobs = queue(etcd, 'found');
  const id = 'a/b.%';
  const lease = await etcd.lease(60);
  const add = (delayMs = 0) => jobs.add('value', { id, delayMs });
  const take = (options = {}) => add().then(() => jobs.take(options));
  const waiting: [string, () => Promise<unknown>][] = [
    ['ready 0', add],
    ['ready 0', () => add(1).then(() => sleep(3))],
    ['delayed 0', () => add(hourMs)],
    ['delayed 1', async () => (await take()).release({ delayMs: hourMs })],
    ['ready 1', () => take({ lease }).then(() => lease.revoke())],
  ];
  for (const [state, prepare] of waiting) {
    await prepare();
    deepEqual([await stateOf(jobs, id), await jobs.cancel(id), await jobs.cancel(id)], [state, true, false]);
    equal(await etcd.count({ prefix: 'found/' }), 0);
  }
  const item = await take();
  const running = await jobs.get(id);
  deepEqual([running?.state, running?.id, running?.text(), running?.host], ['running', id, 'value', hostname()]);
  ok(Date.now() - Number(running?.startedAt) < 60_000);
  equal(await jobs.cancel(id), false);
  await item.fail('no');
  deepEqual([await jobs.cancel(id), await stateOf(jobs, id)], [false, 'failed 1']);
});

test('a look-up outlasts a compaction, and a cancellation loses to a worker', async () => {
  const jobs = queue(etcd, 'raced');
  await jobs.add('a', { id: 'a' });
  const compact = async () => admin.compact((await etcd.put('other', '')).revision);
  let item: Item | undefined;
  const before = [undefined, compact, undefined, undefined, async () => (item = await jobs.take())];
  const race: Interceptor = (next) => async (call) => {
    if (call.method === 'Txn') await before.shift()?.();
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [race] });
  equal(await queue(client, 'raced').cancel('a'), false);
  ok(item !== undefined);
  await item.done();
});

test('a canceled item does not count towards the start of a queue', async () => {
  const jobs = queue(etcd, 'gated', { startsWhen: { size: 2 } });
  await jobs.add('a', { id: 'a' });
  const taking = jobs.take();
  await untilThere(etcd, 'gated/idle/', 1);
  await sleep(50);
  await jobs.cancel('a');
  await jobs.add('b');
  await sleep(50);
  equal(await etcd.count('gated/started'), 0);
  await jobs.add('c');
  await (await taking).done();
});

test('bad input is rejected, and leaves the item held', async () => {
  const jobs = queue(etcd, 'bad-input');
  for (const timeLimitMs of [0, -1, Number.NaN, '5', null])
    throws(() => jobs.work(() => {}, { timeLimitMs } as never), /timeLimitMs must be/);
  throws(() => jobs.work(() => {}, { timeoutMs: 5 } as never), /pass 'timeLimitMs'/);
  await rejects(jobs.add('a', { timeLimitMs: 5 } as never), /pass it to work/);
  await rejects(jobs.take({ timeLimitMs: 5 } as never), /use work/);
  for (const id of ['', undefined]) await rejects(jobs.cancel(id as never), /the ID of an item/);
  await jobs.add('a');
  await using item = await jobs.take();
  for (const options of [undefined, 5, {}, { delayMs: '5' }, { delayMs: 5, priority: 1 }])
    await rejects(item.postpone(options as never), TypeError);
  await rejects(item.fail(undefined), TypeError);
  ok(item.isHeld);
});
