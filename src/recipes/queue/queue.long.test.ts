// Proves: items come out in their order, each once while all workers live, and again when a worker dies.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ReorderingChannel } from '../../client/fixtures/reordering-channel.js';
import { Collection, Etcd, LockEndedError } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { untilThere } from '../fixtures/until-there.js';
import { queue } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

/** Takes and finishes so many items. */
async function work(jobs: ReturnType<typeof queue>, count: number): Promise<string[]> {
  const done: string[] = [];
  for await (const item of jobs.items()) {
    done.push(item.text());
    await item.done();
    if (done.length === count) break;
  }
  return done;
}

test('items come out as they were added, and nothing is left', async () => {
  const jobs = queue(etcd, 'jobs');
  for (const name of ['a', 'b']) await jobs.add(name);
  await jobs.addAll(Array.from({ length: 70 }, (_, i) => `${i}`));
  await jobs.add('last');
  equal(await jobs.size(), 73);
  deepEqual(await work(jobs, 73), ['a', 'b', ...Array.from({ length: 70 }, (_, i) => `${i}`), 'last']);
  equal(await etcd.count({ prefix: 'jobs/' }), 0);
});

test('smaller priorities come first', async () => {
  const jobs = queue(etcd, 'urgent');
  for (const priority of [5, -5, 0, 5, -49, 100]) await jobs.add(`${priority}`, { priority });
  deepEqual(await work(jobs, 6), ['-49', '-5', '0', '5', '5', '100']);
  await rejects(jobs.add('x', { priority: 1.5 }), /queue 'urgent': the priority must be a whole number/);
});

test('an item goes back if its worker gives up while it is being taken, although the lease lives on', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using lease = await client.lease(60);
  await queue(etcd, 'unwanted').add('a');
  const held = channel.holdNextWrite();
  const cancel = new AbortController();
  const taking = queue(client, 'unwanted').take({ lease, signal: cancel.signal });
  const pass = await held;
  cancel.abort(new Error('gave up'));
  await rejects(taking, /gave up/);
  await pass();
  await (await queue(etcd, 'unwanted').take({ timeoutMs: 60_000 })).done();
});

test('an item that was not done goes back to its place', async () => {
  const jobs = queue(etcd, 'back');
  await jobs.addAll(['a', 'b']);
  {
    await using item = await jobs.take();
    equal(item.text(), 'a');
  }
  const again = await jobs.take();
  equal(again.text(), 'a');
  await again.done(etcd.at('result').put('of a'));
  equal((await etcd.get('result'))?.text(), 'of a');
  await rejects(again.done(), LockEndedError);
  await etcd.delete({ prefix: 'back/' });
});

test('an item whose result the cluster refuses goes back, and its worker goes on', async () => {
  const jobs = queue(etcd, 'refused');
  await jobs.add('a');
  const tooLarge = etcd.at('result').put(new Uint8Array(4 << 20));
  let attempts = 0;
  for await (const item of jobs.items()) {
    equal(item.text(), 'a');
    if (++attempts === 2) {
      await item.done();
      break;
    }
    await rejects(item.done(tooLarge), /larger than max/);
  }
  equal(await etcd.count({ prefix: 'refused/' }), 0);
});

test('an item that fails lets the others pass, and counts its attempts', async () => {
  const jobs = queue(etcd, 'failing');
  await jobs.addAll(['bad', 'good', 'better']);
  const seen: string[] = [];
  for await (const item of jobs.items()) {
    seen.push(`${item.text()} ${item.attempt}`);
    if (item.text() === 'bad' && item.attempt < 2) continue;
    await item.done();
    if (item.text() === 'bad') break;
  }
  deepEqual(seen, ['bad 1', 'good 1', 'better 1', 'bad 2']);
  equal(await etcd.count({ prefix: 'failing/' }), 0);
});

test('an item can be given back for a time, and its attempts count also if its worker has died', async () => {
  const jobs = queue(etcd, 'resting');
  const lease = await etcd.lease(60);
  await jobs.addAll(['a', 'b']);
  await jobs.take({ lease });
  await lease.revoke();
  const again = await jobs.take();
  deepEqual([again.text(), again.attempt], ['a', 2]);
  await rejects(again.release({ delayMs: Number.NaN }), /delayMs must be a number of milliseconds, not/);
  ok(again.isHeld);
  await again.release({ delayMs: 3_600_000 });
  deepEqual(await work(jobs, 1), ['b']);
  equal(await etcd.count({ prefix: 'resting/later/' }), 1);
});

test('a worker can leave while it waits', async () => {
  const items = queue(etcd, 'quiet').items();
  const next = items.next();
  await untilThere(etcd, 'quiet/idle/', 1);
  deepEqual(await items.return(), { done: true, value: undefined });
  deepEqual(await next, { done: true, value: undefined });
  await untilThere(etcd, 'quiet/', 0);
});

test('a delay must be a number', async () => {
  const text = '100' as unknown as number;
  const wrong = /^TypeError: delayMs must be a number of milliseconds, not "100"$/;
  await rejects(queue(etcd, 'wrong').add('x', { delayMs: text }), (cause) => wrong.test(String(cause)));
  await rejects(queue(etcd, 'wrong').add('x', { delayMs: Number.POSITIVE_INFINITY }), /not Infinity/);
  equal(await etcd.count({ prefix: 'wrong/' }), 0);
});

test('an item comes back when the loop of its worker fails', async () => {
  const jobs = queue(etcd, 'failed');
  await jobs.add('a');
  const failing = async () => {
    for await (const item of jobs.items()) throw new Error(`cannot do ${item.text()}`);
  };
  await rejects(failing(), /cannot do a/);
  deepEqual(await work(jobs, 1), ['a']);
});

test('an item comes back when its worker dies, to one who waits', async () => {
  const jobs = queue(etcd, 'lost');
  const lease = await etcd.lease(60);
  await jobs.addAll(['a', 'b']);
  const taken = [await jobs.take({ lease }), await jobs.take({ lease })];
  const waiting = jobs.take();
  await untilThere(etcd, 'lost/idle/', 1);
  await lease.revoke();
  const item = await waiting;
  equal(item.text(), 'a');
  await item.done();
  await rejects(async () => taken[0]?.done(etcd.at('result').put('too late')), LockEndedError);
  equal((await etcd.get('result'))?.text(), 'of a');
  deepEqual(await work(jobs, 1), ['b']);
  equal(await etcd.count({ prefix: 'lost/' }), 0);
});

test('an item comes back though all others are busy', async () => {
  const jobs = queue(etcd, 'busy');
  const lease = await etcd.lease(60);
  await jobs.addAll(['a', 'b', 'c']);
  await jobs.take({ lease });
  await lease.revoke();
  deepEqual(await work(jobs, 3), ['a', 'b', 'c']);
});

test('a worker that has lost its lease goes on with another one', async () => {
  const jobs = queue(etcd, 'outage');
  const working = work(jobs, 1);
  const idle = { prefix: 'outage/idle/' };
  await untilThere(etcd, 'outage/idle/', 1);
  const { pairs, revision } = await etcd.list(idle);
  const first = pairs[0]?.lease ?? 0n;
  await etcd.leases.revoke(first);
  for await (const { type, pair } of etcd.watch(idle, { revision: revision + 1 }))
    if (type === 'put' && pair.lease !== first) break;
  await jobs.add('a');
  deepEqual(await working, ['a']);
});

test('large items are added and moved, however many come at once', async () => {
  const jobs = queue(etcd, 'large');
  const large = (name: string) => name.padEnd(400_000, '.');
  await jobs.addAll(['a', 'b', 'c', 'd'].map(large), { delayMs: 1 });
  const done = await work(jobs, 4);
  deepEqual(done, ['a', 'b', 'c', 'd'].map(large));
});

test('if not all items can be added, the error says how many were', async () => {
  const jobs = queue(etcd, 'half');
  await rejects(
    jobs.addAll(['a', 'x'.repeat(4 << 20), 'b']),
    /'half', after the first 1 of 3 items were added: .*larg/,
  );
  equal(await jobs.size(), 1);
});

test('those who wait get items in turn, and one who leaves is no hindrance', async () => {
  const jobs = queue(etcd, 'waited');
  const order: string[] = [];
  const cancel = new AbortController();
  const take = async (worker: string, signal?: AbortSignal) => {
    const item = await jobs.take({ signal });
    order.push(`${worker} ${item.text()}`);
    await item.done();
  };
  const waiting = [take('first')];
  await untilThere(etcd, 'waited/idle/', 1);
  const cancelled = take('second', cancel.signal);
  await untilThere(etcd, 'waited/idle/', 2);
  waiting.push(take('third'));
  await untilThere(etcd, 'waited/idle/', 3);
  cancel.abort(new Error('gave up'));
  await rejects(cancelled, /gave up/);
  await jobs.add('a');
  await waiting[0];
  await jobs.add('b');
  await waiting[1];
  deepEqual(order, ['first a', 'third b']);
});

test('many workers do each item once', async () => {
  const jobs = queue(etcd, 'many');
  const seen = new Map<string, number>();
  const workers = Array.from({ length: 8 }, async () => {
    for await (const item of jobs.items()) {
      seen.set(item.text(), (seen.get(item.text()) ?? 0) + 1);
      await item.done();
      if (item.text().startsWith('end')) break;
    }
  });
  await jobs.addAll(Array.from({ length: 120 }, (_, i) => `${i}`));
  await jobs.addAll(
    Array.from({ length: 8 }, (_, i) => `end ${i}`),
    { priority: 1 },
  );
  await Promise.all(workers);
  equal(seen.size, 128);
  ok([...seen.values()].every((times) => times === 1));
  equal(await etcd.count({ prefix: 'many/' }), 0);
});

test('delayed items come when they are due, and not before', async () => {
  const jobs = queue(etcd, 'later');
  const added = Date.now();
  await jobs.add('in an hour', { delayMs: 3_600_000 });
  await jobs.add('soon', { delayMs: 200 });
  deepEqual(await work(jobs, 1), ['soon']);
  ok(Date.now() >= added + 200);
  equal(await jobs.size(), 0);
  equal(await etcd.count({ prefix: 'later/later/' }), 1);
});

test('a queue starts when it is told, when it has its size, or when a certain item is there', async () => {
  const manual = queue(etcd, 'manual', { startsWhen: 'manual' });
  const sized = queue(etcd, 'sized', { startsWhen: { size: 3 } });
  const complete = queue(etcd, 'complete', { startsWhen: { item: 'end' } });
  const working = [work(manual, 1), work(sized, 3), work(complete, 2)];
  await manual.add('a');
  await sized.addAll(['a', 'b']);
  await complete.add('a');
  for (const name of ['manual', 'sized', 'complete']) await untilThere(etcd, `${name}/idle/`, 1);
  deepEqual(await Promise.all([manual.size(), sized.size(), complete.size()]), [1, 2, 1]);
  await manual.start();
  await sized.add('c');
  await complete.add('end');
  deepEqual(await Promise.all(working), [['a'], ['a', 'b', 'c'], ['a', 'end']]);
});

test('an item that is taken costs no watch', async (t) => {
  await queue(etcd, 'unwatched').addAll(['a', 'b']);
  const watch = t.mock.method(Collection.prototype, 'watch');
  deepEqual(await work(queue(etcd, 'unwatched'), 2), ['a', 'b']);
  equal(watch.mock.callCount(), 0);
});
