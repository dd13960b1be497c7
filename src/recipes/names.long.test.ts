// Proves: no recipe takes what belongs to another name, whatever the names look like.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import * as recipes from './index.js';

const { etcd: client } = await startTestedClient({ heartbeatMs: 20 });

const plainNames = [
  'a',
  'ab',
  'a/b',
  'a/b/c',
  'a/',
  'a//',
  '/a',
  '/',
  '',
  'é',
  'é/名前',
  '😀',
  '\ufeffa',
  'a\0',
  'a b',
];

/** The longer names come first, so that their keys are older. `words` are those that a recipe uses in its own keys. */
const namesWith = (...words: string[]) =>
  [...plainNames, ...words.map((word) => `a/${word}`)].sort((a, b) => b.length - a.length);

/** Nothing here has to wait for another name, so this only ends a test that has failed. */
const limits = { timeoutMs: 60_000 };

test('queues', async () => {
  const etcd = client.namespace('queues:');
  const layout = ['ready', 'later', 'taken', 'worker', 'idle', 'attempts', 'started', 'retry'];
  const names = namesWith(...layout, ...layout.map((section) => `${section}/1`));
  for (const name of names) {
    await recipes.queue(etcd, name).addAll([name, name]);
    await recipes.queue(etcd, name).add(name, { delayMs: 1, priority: 1 });
  }
  // Each name keeps an item, and has one that has lost its worker.
  for (const name of names) {
    const jobs = recipes.queue(etcd, name);
    equal(await jobs.size(), 2, name);
    const lease = await etcd.lease(600);
    equal((await jobs.take({ lease, ...limits })).text(), name);
    equal((await jobs.take(limits)).text(), name);
    await lease.revoke();
  }
  for (const name of names.toReversed()) {
    const jobs = recipes.queue(etcd, name);
    const items = [await jobs.take(limits), await jobs.take(limits)];
    deepEqual(
      items.map((item) => [item.text(), item.attempt]),
      [
        [name, 2],
        [name, 1],
      ],
    );
    equal(await jobs.size(), 0, name);
  }
});

test('workers that wait, and queues that count items before they start', async () => {
  const etcd = client.namespace('idle:');
  const stop = new AbortController();
  const inner = recipes.queue(etcd, 'a/idle').take({ signal: stop.signal });
  await untilThere(etcd, 'a/idle/idle/', 1);
  await recipes.queue(etcd, 'a/retry').addAll(['x', 'y']);
  const jobs = recipes.queue(etcd, 'a', { startsWhen: { size: 2 } });
  await jobs.add('first');
  await rejects(jobs.take({ timeoutMs: 300 }), /deadline/);
  await jobs.add('second');
  equal((await jobs.take(limits)).text(), 'first');
  stop.abort();
  await rejects(inner);
});

test("Go's queues", async () => {
  const names = namesWith('1', '00005', '00005/9');
  const [plain, urgent] = [client.namespace('go:'), client.namespace('priority:')];
  for (const name of names) {
    await recipes.goQueue(plain, name).add(name);
    await recipes.goPriorityQueue(urgent, name).add(name, 5);
  }
  for (const name of names.toReversed()) {
    equal((await recipes.goQueue(plain, name).take(limits)).text(), name);
    equal((await recipes.goPriorityQueue(urgent, name).take(limits)).text(), name);
  }
  equal((await plain.count({ prefix: '' })) + (await urgent.count({ prefix: 'a' })), 0);
});

test('locks, elections, semaphores and read-write locks', async () => {
  const names = namesWith('read', 'write');
  const takers = {
    lock: (name: string, options: object) => client.namespace('lock:').lock(name, options),
    election: (name: string, options: object) => client.namespace('election:').election(name).campaign(name, options),
    semaphore: (name: string, options: object) =>
      recipes.semaphore(client.namespace('permit:'), name, 1).acquire(options),
    writer: (name: string, options: object) => recipes.readWriteLock(client.namespace('rw:'), name).write(options),
  };
  for (const take of Object.values(takers)) {
    const held = [];
    for (const name of names) held.push(await take(name, limits));
    // Each name still excludes its own rivals, and wakes them.
    const next = names.map((name) => take(name, limits));
    await Promise.all(names.map((name) => rejects(take(name, { timeoutMs: 200 }), /deadline/)));
    for (const [i, handle] of [...held.entries()].reverse()) {
      await handle.release();
      ok((await next[i])?.isHeld);
    }
  }
  for (const name of names) equal((await client.namespace('election:').election(name).leader())?.text(), name);
  equal(await client.namespace('election:').election('é/名').leader(), undefined);
});

test('barriers and double barriers', async () => {
  const etcd = client.namespace('barrier:');
  const names = namesWith('waiters', 'ready');
  for (const name of names) {
    await recipes.barrier(etcd, name).wait(limits);
    await recipes.barrier(etcd, name).hold();
  }
  const groups = client.namespace('double:');
  const entries = [];
  for (const name of names) {
    const barrier = recipes.doubleBarrier(groups, name, 2);
    entries.push(await Promise.all([barrier.enter(limits), barrier.enter(limits)]));
  }
  for (const group of entries.toReversed()) await Promise.all(group.map((entry) => entry.leave(limits)));
  equal(await groups.count({ prefix: '' }), 0);
});

test('topics and their subscribers', async () => {
  const etcd = client.namespace('topic:');
  const names = namesWith('messages', 'messages/ab', 'readers');
  const live = await Promise.all(names.map((name) => recipes.topic(etcd, name).subscribe({ name: '7' })));
  for (const name of names) await recipes.topic(etcd, name).publish(name);
  for (const [i, name] of names.entries())
    for (const subscription of [live[i], await recipes.topic(etcd, name).subscribe({ after: 0 })]) {
      equal((await subscription?.next())?.value?.value, name);
      await subscription?.return();
    }

  const log = recipes.topic<number>(etcd, 'log');
  for (const i of plainNames.keys()) await log.publish(i);
  for (const [i, name] of plainNames.entries())
    for await (const { value } of await log.subscribe({ name, after: 0 })) if (value === i) break;
  for (const [i, name] of plainNames.entries()) {
    const subscription = await log.subscribe({ name });
    equal((await subscription.next()).value?.value, i);
    await subscription.return();
  }
});

test('tasks, their ids and their workers', async () => {
  const etcd = client.namespace('tasks:');
  const names = namesWith('board', 'board/workers', 'dispatcher', 'inboxes', 'reports');
  const workers = [];
  for (const name of names) workers.push(await recipes.tasks<void, string>(etcd, name).work(() => name, { name }));
  for (const name of names)
    equal(await (await recipes.tasks(etcd, name).submit(undefined, { id: 'x' })).result(limits), name);
  await Promise.all(workers.map((worker) => worker.leave()));

  const jobs = recipes.tasks<string, string, string>(etcd, 'jobs');
  await using _ = await jobs.work(async ({ id, input, report }) => {
    await report(id);
    return input;
  });
  for (const id of namesWith('result', 'progress', 'progress/x', 'q')) {
    const task = await jobs.submit(id, { id });
    equal(await task.result({ ...limits, onProgress: (progress) => equal(progress, id) }), id);
  }
});

test('fleets and their machines', async () => {
  const etcd = client.namespace('fleet:');
  const names = namesWith('reports', 'alive');
  const joined = [];
  for (const name of names) joined.push(await recipes.fleet(etcd, name).join('x', () => name));
  for (const id of names) joined.push(await recipes.fleet(etcd, 'ids').join(id, () => id));
  const machinesOf = async (name: string) => {
    using view = recipes.fleet(etcd, name).view();
    await view.ready;
    return [...view].map(({ id, state, isSilent }) => [id, state, isSilent]).sort();
  };
  for (const name of names) deepEqual(await machinesOf(name), [['x', name, false]]);
  deepEqual(await machinesOf('ids'), names.map((id) => [id, id, false]).sort());
  await Promise.all(joined.map((heartbeat) => heartbeat.leave()));
});

test('services have the instances of longer names too, as in Go, and no others', async () => {
  const etcd = client.namespace('service:');
  const names = namesWith();
  const registrations = [];
  for (const name of names) registrations.push(await recipes.service(etcd, name).register(`${name}:80`));
  for (const name of names) {
    using instances = recipes.service(etcd, name).instances();
    await instances.ready;
    const expected = names.filter((other) => `${other}/${other}:80`.startsWith(`${name}/`));
    deepEqual([...instances].map(({ address }) => address).sort(), expected.map((other) => `${other}:80`).sort());
  }
  await Promise.all(registrations.map((registration) => registration.leave()));
});

test('schedules', { timeout: 120_000 }, async () => {
  const etcd = client.namespace('schedule:');
  const schedules: recipes.Schedule[] = [];
  for (const name of namesWith('leader', 'last'))
    await new Promise((ran) => schedules.push(recipes.schedule(etcd, name, { everySeconds: 0.05 }, ran)));
  await Promise.all(schedules.map((schedule) => schedule.stop()));
});

test('what is not a name is refused', async () => {
  const makers: ((name: string) => unknown)[] = [
    (name) => recipes.queue(client, name),
    (name) => recipes.goQueue(client, name),
    (name) => recipes.goPriorityQueue(client, name),
    (name) => recipes.semaphore(client, name, 1),
    (name) => recipes.readWriteLock(client, name),
    (name) => recipes.barrier(client, name),
    (name) => recipes.doubleBarrier(client, name, 1),
    (name) => recipes.topic(client, name),
    (name) => recipes.tasks(client, name),
    (name) => recipes.tasks(client, 'x').task(name),
    (name) => recipes.fleet(client, name),
    (name) => recipes.service(client, name),
    (name) => recipes.service(client, 'x').register(name),
    (name) => recipes.schedule(client, name, '@daily', () => {}),
  ];
  for (const make of makers) {
    throws(() => make(undefined as never), /must be a string, not undefined/);
    throws(() => make('😀'.slice(0, 1)), /must be valid Unicode/);
  }
  await rejects(recipes.tasks(client, 'x').submit(1, { id: {} as never }), /the id of a task must be a string/);
});
