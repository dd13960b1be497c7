// Proves: every public call of the client and of the recipes that can wait keeps `signal` and `timeoutMs`, and what is meant
// to last waits for a cluster that is absent at its start.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Etcd, EtcdError, type Limits } from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import { Relay } from '../testing/relay.js';
import { untilThere } from './fixtures/until-there.js';
import { type Wait, waits } from './fixtures/waits.js';
import * as recipes from './index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

/** Calls that return a promise but take no limits, and why they need none. */
const exempt = {
  'the call that makes the object takes the limits': [
    ...['AbortableIterator.next', 'AbortableIterator.return', 'AbortableIterator.throw'],
    ...['Watch.ready', 'Watch.next', 'Watch.return', 'Mirror.ready', 'Roster.ready', 'Stm.get'],
  ],
  'it waits a second at most': ['Etcd.close'],
  'all other calls are made through it': ['Caller.call', 'Presence.begin'],
  'it is a building block that takes the result of `signalOf`': ['abortable'],
};

interface Declarations {
  exportsOf(entry: string): { module: string; name: string }[];
  find(module: string, name: string): { kind: string; code: string; members: { signature: string; comment: string }[] };
}

test('the table of waits has all that the declarations have', async () => {
  const tool = new URL('../../tools/docs/declarations.js', import.meta.url).href;
  const { exportsOf, find } = (await import(tool)) as Declarations;
  const canWait = /: (Promise|Async\w+|Watch|Mirror|Instances|FleetView)</;
  const found = ['client/index.d.ts', 'recipes/index.d.ts'].flatMap(exportsOf).flatMap(({ module, name }) => {
    const { kind, code, members } = find(module, name);
    if (kind === 'function') return canWait.test(code) ? [name] : [];
    return members
      .filter(({ signature }) => canWait.test(signature))
      .map(({ signature }) => `${name}.${/^(?:(?:readonly|static|get) )*(\w*)/.exec(signature)?.[1]}`);
  });
  const known = [...Object.keys(waits), ...Object.values(exempt).flat()];
  const missing = found.filter((name) => !known.includes(name));
  deepEqual({ missing, gone: known.filter((name) => !found.includes(name)) }, { missing: [], gone: [] });
});

/** The client itself never gives up, so only the limits can end a call. */
const longTimeouts = { ...access, requestTimeoutMs: 0, dialTimeoutMs: 600_000, keepaliveTimeoutMs: 600_000 };
const isTimeout = (cause: unknown) => cause instanceof EtcdError && /deadline exceeded/.test(cause.message);
const enough = new Error('enough');

function abortedSoon(): Limits {
  const controller = new AbortController();
  setTimeout(() => controller.abort(enough), 100);
  return { signal: controller.signal };
}

const ways = {
  timeoutMs: [() => ({ timeoutMs: 100 }), isTimeout],
  signal: [abortedSoon, (cause: unknown) => cause === enough],
  'a signal that is aborted already': [
    () => ({ signal: AbortSignal.abort(enough) }),
    (cause: unknown) => cause === enough,
  ],
} as const;

/** Resolves to what has gone wrong with a call that should have ended by its limits. */
function errorOf(call: Promise<unknown>, isExpected: (cause: unknown) => boolean): Promise<string | undefined> {
  const ended = call.then(
    () => 'resolves',
    (cause: unknown) => (isExpected(cause) ? undefined : String(cause)),
  );
  return Promise.race([ended, sleep(20_000, 'still waits', { ref: false })]);
}

const prepareAll = (client: Etcd, prefix: string) =>
  Promise.all(
    Object.entries(waits).map(
      async ([name, prepare]) => [name, await prepare(client.namespace(`${prefix}/${name}/`), client)] as const,
    ),
  );

async function errorsOf(
  prepared: readonly (readonly [name: string, wait: Wait])[],
  limits: () => Limits,
  isExpected: (cause: unknown) => boolean,
): Promise<string[]> {
  const errors = await Promise.all(prepared.map(([, wait]) => errorOf(wait(limits()), isExpected)));
  return prepared.flatMap(([name], i) => (errors[i] === undefined ? [] : `${name}: ${errors[i]}`));
}

for (const [way, [limits, isExpected]] of Object.entries(ways))
  test(`while the member hangs, every wait ends by ${way}`, async () => {
    using relay = await Relay.to(member.clientUrl);
    await using client = connect(relay.url, longTimeouts);
    const prepared = await prepareAll(client, way);
    relay.stick();
    deepEqual(await errorsOf(prepared, limits, isExpected), []);
  });

test('while no connection can be made, every wait whose time is over says so', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using client = connect(relay.url, longTimeouts);
  const prepared = await prepareAll(client, 'shut');
  relay.shut();
  while (client.lastError === undefined) await client.get('x', { timeoutMs: 100 }).catch(() => {});
  const namesCause = (cause: unknown) => cause instanceof EtcdError && /no endpoint can be reached/.test(cause.message);
  deepEqual(await errorsOf(prepared, () => ({ timeoutMs: 300 }), namesCause), []);
});

test('waits for others end too, whether the member works or hangs meanwhile', async () => {
  await recipes.semaphore(etcd, 'semaphore', 1).acquire();
  await recipes.readWriteLock(etcd, 'lock').write();
  await recipes.barrier(etcd, 'barrier').hold();
  const { id } = await recipes.tasks(etcd, 'tasks').submit(1);
  for (const hangs of [false, true]) {
    using relay = await Relay.to(member.clientUrl);
    await using client = connect(relay.url, longTimeouts);
    const limits = { timeoutMs: 1_000, ttlSeconds: 600 };
    const calls = [
      recipes.queue(client, 'queue').take(limits),
      recipes.queue(client, 'queue').items(limits).next(),
      recipes.queue(client, 'manual', { startsWhen: 'manual' }).take(limits),
      recipes.goQueue(client, 'go').take(limits),
      recipes.goPriorityQueue(client, 'urgent').take(limits),
      recipes.semaphore(client, 'semaphore', 1).acquire(limits),
      recipes.readWriteLock(client, 'lock').read(limits),
      recipes.doubleBarrier(client, `group-${hangs}`, 2).enter(limits),
      recipes.barrier(client, 'barrier').wait(limits),
      recipes.tasks(client, 'tasks').task(id).result(limits),
    ].map((call) => errorOf(call, isTimeout));
    if (hangs) await sleep(500).then(() => relay.stick());
    deepEqual(
      await Promise.all(calls),
      calls.map(() => undefined),
    );
  }
});

test('done and release can be repeated after their time was over', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using client = connect(relay.url, longTimeouts);
  const jobs = recipes.queue(client, 'repeated');
  await jobs.addAll(['a', 'b']);
  const [first, second] = [await jobs.take({ ttlSeconds: 600 }), await jobs.take({ ttlSeconds: 600 })];
  await rejects(first.done(Promise.resolve() as never), /done takes operations/);
  relay.stick();
  const result = client.at('result').put('a');
  await rejects(first.done(result, { timeoutMs: 50 }), isTimeout);
  await rejects(second.release({ timeoutMs: 50 }), isTimeout);
  relay.resume();
  await first.done(result);
  await second.release();
  equal((await etcd.get('result'))?.version, 1);
  equal(await jobs.size(), 1);
});

test("an item of Go's queues is put back if its taker has given up", async () => {
  const jobs = recipes.goQueue(etcd, 'put-back');
  await jobs.add('a');
  using relay = await Relay.to(member.clientUrl);
  await using client = connect(relay.url, longTimeouts);
  relay.delayResponses(300);
  const controller = new AbortController();
  const taking = recipes.goQueue(client, 'put-back').take({ signal: controller.signal });
  await untilThere(etcd, 'put-back/', 0);
  controller.abort(enough);
  // On a busy machine, the answer may have come first.
  const taken = await taking.catch(() => jobs.take({ timeoutMs: 60_000 }));
  equal(taken.text(), 'a');
});

test('what is meant to last waits for a cluster that is absent at its start', async () => {
  using relay = await Relay.to(member.clientUrl);
  relay.shut();
  await using client = connect(relay.url, { ...access, dialTimeoutMs: 100, requestTimeoutMs: 1_000 });
  const keys = client.namespace('absent/');
  const stop = new AbortController();
  const calls = [
    recipes.queue(keys, 'queue').addAll(['a', 'b', 'c'], { timeoutMs: 0 }),
    recipes.queue(keys, 'queue').take(),
    recipes.queue(keys, 'queue').items().next(),
    recipes.goQueue(keys, 'go').add('a'),
    recipes.goQueue(keys, 'go').take(),
    recipes.semaphore(keys, 'semaphore', 1).acquire(),
    recipes.readWriteLock(keys, 'rw').read(),
    recipes.barrier(keys, 'barrier').wait(),
    recipes.doubleBarrier(keys, 'group', 1).enter(),
    recipes.topic(keys, 'topic').publish(1),
    recipes.topic(keys, 'topic').subscribe({ name: 'a' }),
    recipes.tasks(keys, 'tasks').work(() => {}),
    recipes.tasks(keys, 'tasks').submit(1),
    recipes.service(keys, 'service').register('a'),
    recipes.service(keys, 'service').instances().waitFor(),
    recipes.fleet(keys, 'fleet').join('a', () => 1),
    recipes.whileLeading(keys, 'leader', { signal: stop.signal }, async () => stop.abort()),
  ];
  const all = Promise.all(calls);
  // A call of the client fails in that time.
  await Promise.race([all, rejects(client.get('x')).then(() => sleep(1_200))]);
  relay.open();
  ok(await all);
});
