// Proves: each task is done although workers die, has one result, and its submitter hears of it.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Channel } from '../../client/channel/channel.js';
import { ObservedChannel } from '../../client/fixtures/observed-channel.js';
import { ReorderingChannel } from '../../client/fixtures/reordering-channel.js';
import { connect, Etcd } from '../../client/index.js';
import type { Event, TxnResponse, WatchResponse } from '../../gen/api.js';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { untilThere } from '../fixtures/until-there.js';
import { TaskFailedError, tasks } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

const isInboxEvent = ({ kv }: Event) => Buffer.from(kv?.key ?? []).includes('/inboxes/');

const upTo = (end: number) => Array.from({ length: end }, (_, i) => i);

/** What is stored below a name. Election and presence of those that have left may take a moment to go. */
const kept = async (name: string) => (await etcd.list({ prefix: `${name}/` })).pairs.map(({ key }) => key);

test('tasks are spread over workers, and leave only their results', async () => {
  const squares = tasks<number, number>(etcd, 'squares');
  const submitted = await Promise.all(upTo(100).map((i) => squares.submit(i)));
  const done = new Map<string, number>();
  const workers = await Promise.all(
    upTo(4).map(async (i) => {
      const name = `w${i}`;
      const work = ({ input }: { input: number }) => {
        done.set(name, (done.get(name) ?? 0) + 1);
        return input ** 2;
      };
      return squares.work(work, { name, concurrency: 2 });
    }),
  );
  deepEqual(
    await Promise.all(submitted.map((task) => task.result())),
    upTo(100).map((i) => i ** 2),
  );
  equal(done.size, 4);
  equal(
    [...done.values()].reduce((sum, count) => sum + count),
    100,
  );
  await Promise.all(workers.map((worker) => worker.leave()));
  deepEqual(
    (await kept('squares')).filter((key) => !key.endsWith('/result')),
    [],
  );
});

test('a worker has not failed if its client is closed before it knows its tasks', async () => {
  const failures: unknown[] = [];
  for (const _ of upTo(10)) {
    const client = connect(member.clientUrl, access);
    const worker = await tasks(client, 'brief').work(() => {});
    worker.on('error', (cause) => failures.push(cause));
    await client.close();
  }
  deepEqual(failures, []);
});

test('a worker reports progress, and what it throws reaches the submitter', async () => {
  const steps = tasks<string, string, number>(etcd, 'steps');
  await using _worker = await steps.work(async ({ input, report }) => {
    await report(0.5);
    if (input === 'bad') throw new Error('it is bad');
    return input.toUpperCase();
  });
  const seen: number[] = [];
  const task = await steps.submit('good');
  equal(await task.result({ onProgress: (progress) => seen.push(progress) }), 'GOOD');
  ok(seen.every((progress) => progress === 0.5));
  await rejects((await steps.submit('bad')).result(), (cause) => {
    return cause instanceof TaskFailedError && cause.reason === 'it is bad';
  });
  // The result can be read again, by anybody who knows the id.
  equal(await steps.task(task.id).result(), 'GOOD');
  await rejects(steps.task('another').result(), /no such task/);
});

test('tasks of a worker that is cut off go to others, and its late results are not used', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 200 });
  const slow = (etcd: Etcd) => tasks<number, string>(etcd, 'cut-off');
  const started = new EventEmitter();
  let stopped = 0;
  const lost = await slow(behind).work(
    async ({ id, signal }) => {
      started.emit(id);
      if (!signal.aborted) await once(signal, 'abort');
      stopped++;
      return 'late';
    },
    { concurrency: 10, ttlSeconds: briefSeconds },
  );
  const areWorkedOn = upTo(10).map((i) => once(started, `${i}`));
  const submitted = await Promise.all(upTo(10).map((i) => slow(etcd).submit(i, { id: `${i}` })));
  await Promise.all(areWorkedOn);
  relay.stick();
  await using _other = await slow(etcd).work(({ attempt }) => `attempt ${attempt}`, { ttlSeconds: briefSeconds });
  const results = await Promise.all(submitted.map((task) => task.result()));
  deepEqual(new Set(results), new Set(['attempt 2']));
  equal(stopped, 10);
  relay.unstick();
  await lost.leave();
});

/** Ends the lease of whoever works on a task. A process that computes for long loses it in the same way. */
const revokeClaim = async (name: string, id: string) =>
  etcd.leases.revoke((await etcd.get(`${name}/board/claims/${id}`))?.lease ?? 0n);

test('a result counts though its worker has lost the lease without knowing, and the work is not done again', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  let runs = 0;
  await using _worker = await tasks<number, number>(behind, 'hashes').work(async ({ id, input }) => {
    runs++;
    relay.stick();
    await revokeClaim('hashes', id);
    setImmediate(() => relay.unstick());
    return input;
  });
  equal(await (await tasks<number, number>(etcd, 'hashes').submit(7)).result(), 7);
  equal(runs, 1);
});

test('a result that comes late counts also if somebody else has the task, who need not go on', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  const claims = { prefix: 'late/board/claims/' };
  await using _worker = await tasks<string, string>(behind, 'late').work(async ({ id }) => {
    relay.stick();
    await revokeClaim('late', id);
    await etcd.put(`${claims.prefix}${id}`, 'another');
    setImmediate(() => relay.unstick());
    return 'first';
  });
  equal(await (await tasks<string, string>(etcd, 'late').submit('x')).result(), 'first');
  equal(await etcd.count(claims), 0);
});

test('a worker that leaves while it is cut off gets no more tasks when it is back', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 100 });
  const worker = await tasks(behind, 'unheard').work(() => {}, { ttlSeconds: briefSeconds });
  relay.shut();
  // If it has lost its lease before, there is nothing to complain about.
  await worker.leave().catch(() => {});
  relay.open();
  await untilThere(etcd, 'unheard/board/workers/', 0);
});

test('a task that loses every worker fails', async () => {
  const deadly = tasks(etcd, 'deadly');
  await using _worker = await deadly.work(() => ok(false, 'it should not be tried again'), { maxAttempts: 2 });
  const task = await deadly.submit('x', { id: 'x' });
  await rejects(task.result(), /tried again/);
  await etcd.delete('deadly/reports/x/result');
  for (const _ of upTo(2)) await etcd.put('deadly/tries/x', '');
  await deadly.submit('x', { id: 'x' });
  await rejects(task.result(), /2 workers died/);
});

test('a result that is too large for etcd is a failure', async () => {
  const large = tasks<number, string>(etcd, 'large');
  await using _worker = await large.work(({ input }) => 'x'.repeat(input));
  await rejects((await large.submit(4 << 20)).result(), /cannot be stored: .*larg/);
  equal(await (await large.submit(1)).result(), 'x');
});

test('a cancelled task is not done, and one that is being worked on stops', async () => {
  const long = tasks<string, string>(etcd, 'long');
  const started: string[] = [];
  const waiting = await long.submit('never');
  await waiting.cancel();
  await rejects(waiting.result(), /cancelled/);
  await using _worker = await long.work(async ({ input, signal, report }) => {
    started.push(input);
    await report('begun');
    if (!signal.aborted) await once(signal, 'abort');
    return 'too late';
  });
  const running = await long.submit('stopped');
  await rejects(running.result({ onProgress: () => void running.cancel() }), /cancelled/);
  await running.cancel();
  deepEqual(started, ['stopped']);
});

test('the same id is one task', async () => {
  const once = tasks<number, number>(etcd, 'once');
  let runs = 0;
  await using _worker = await once.work(({ input }) => {
    runs++;
    return input;
  });
  const submitted = [await once.submit(1, { id: 'a' }), await once.submit(2, { id: 'a' })];
  deepEqual(await Promise.all(submitted.map((task) => task.result())), [1, 1]);
  equal(await (await once.submit(3, { id: 'a' })).result(), 1);
  equal(runs, 1);
});

test('a task needs no input, but a worker needs a valid concurrency', async () => {
  const cleanups = tasks<void, string>(etcd, 'cleanups');
  await using _worker = await cleanups.work(({ input }) => typeof input);
  equal(await (await cleanups.submit()).result(), 'undefined');
  await rejects(tasks<unknown>(etcd, 'cleanups').submit(equal), /JSON cannot represent a value of type function/);
  for (const concurrency of [0, -1, 1.5, Number.NaN])
    await rejects(cleanups.work(String, { concurrency }), /concurrency must be a whole/);
});

test('a worker that leaves finishes a task of which it has yet to hear', async () => {
  using relay = await Relay.to(member.clientUrl);
  const calls = new Channel({ ...access, ...access.auth, endpoints: member.clientUrl });
  const streams = new Channel({ ...access, ...access.auth, endpoints: relay.url });
  let isDeaf = true;
  const observed = new ObservedChannel(
    streams,
    () => {},
    (response) => !(isDeaf && (response as Partial<WatchResponse>).events?.some(isInboxEvent)),
  );
  const close = () => [calls, streams].map((channel) => channel.close());
  await using client = new Etcd({ call: calls.call.bind(calls), open: observed.open.bind(observed), close });
  const worker = await tasks<number, string>(client, 'parting').work(() => 'done');
  await untilThere(etcd, 'parting/dispatcher/', 1);
  await tasks(etcd, 'parting').submit(1);
  await untilThere(etcd, 'parting/inboxes/', 1);
  isDeaf = false;
  const controller = worker.leave();
  // The event arrives when the watch resumes.
  await Promise.race([controller, sleep(500)]);
  relay.cut();
  await controller;
  equal(await etcd.count({ prefix: 'parting/board/tasks/' }), 0);
});

test('a late claim does not reach a worker that takes no more tasks', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using worker = await tasks(client, 'closing').work(() => {});
  await untilThere(etcd, 'closing/dispatcher/', 1);
  const [claim] = await Promise.all([channel.holdNextWrite(), tasks(etcd, 'closing').submit(1)]);
  await etcd.put(`closing/board/workers/${worker.name}`, '0', { ignoreLease: true });
  equal(((await claim()) as TxnResponse).succeeded, false);
});

test('a task that ends its workers fails alone', async () => {
  const pool = tasks<string, string>(etcd, 'suspects');
  const submitted = await Promise.all(['a', 'bad', 'b', 'c'].map((id) => pool.submit(id, { id })));
  await using _ = await pool.work(
    async ({ id, signal }) => {
      if (id === 'bad') await revokeClaim('suspects', id);
      await sleep(id === 'bad' ? 60_000 : 200, undefined, { signal });
      return id;
    },
    { concurrency: 4 },
  );
  deepEqual(await Promise.all(submitted.map((task) => task.result().catch(() => 'failed'))), ['a', 'failed', 'b', 'c']);
});

test('a failure names its causes, and an error without a usable message fails its task too', async () => {
  const pool = tasks<number>(etcd, 'thrown');
  const thrown = [new Error('outer', { cause: 'inner' }), Object.assign(new Error(), { message: Symbol('odd') })];
  await using _ = await pool.work(({ input }) => Promise.reject(thrown[input]));
  await rejects((await pool.submit(0)).result(), /outer: inner/);
  await rejects((await pool.submit(1)).result(), /odd/);
});
