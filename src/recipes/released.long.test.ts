// Proves: the keys that a released version stored are still understood.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from '../client/index.js';
import { startTestedMember } from '../host/fixtures/member.js';
import { releasedKeys } from './fixtures/released-keys.js';
import * as recipes from './index.js';

// Positions and the order of items are revisions, so the keys need a member of their own.
const member = await startTestedMember();
const client = connect(member.clientUrl);
after(() => client.close().then(() => member.close()));

/** The lease of processes that hold something and die in the test. */
const holders = await client.leases.grant(600);
const others = await client.leases.grant(600);
for (let revision = 2; revision <= (releasedKeys.at(-1)?.[0] ?? 0); revision++) {
  const puts = releasedKeys
    .filter(([at]) => at === revision)
    .map(([, key, value, lease]) =>
      client.at(key).put(value, { lease: lease && (key.includes('/worker/') ? holders : others) }),
    );
  await client
    .txn()
    .then(client.at('filler').put(''), ...puts)
    .commit();
}

const named = (name: string) => [client, `old/名前/${name}`] as const;
const briefly = { timeoutMs: 100 };

test('queues hand out what was ready, delayed, released or taken by a worker that has died', async () => {
  await client.leases.revoke(holders.id);
  const found: string[] = [];
  for await (const item of recipes.queue(...named('queue')).items()) {
    await item.done();
    if (found.push(`${item.text()} ${item.attempt}`) === 6) break;
  }
  deepEqual(found, ['taken 2', 'released 2', 'plain 1', 'urgent 1', 'delayed 1', 'later 1']);
  equal((await recipes.queue(...named('started'), { startsWhen: 'manual' }).take()).text(), 'go');
  equal((await recipes.goQueue(...named('go')).take()).text(), 'a');
  const urgent = recipes.goPriorityQueue(...named('priority'));
  await urgent.add('b', 7);
  deepEqual([(await urgent.take()).text(), (await urgent.take()).text()], ['a', 'b']);
});

test('subscribers go on where they were', async () => {
  const topic = recipes.topic<number>(...named('topic'), { retentionSeconds: 100 });
  for (const [options, next] of [
    [{ name: 'mail/er' }, 2],
    [{ name: '' }, 3],
  ] as const) {
    const subscription = await topic.subscribe(options);
    equal((await subscription.next()).value?.value, next);
    await subscription.return();
  }
  await topic.publish(4);
  const { pairs } = await client.list({ prefix: 'old/名前/topic/messages/' }, { sortBy: 'createRevision' });
  equal((await client.leases.status(pairs.at(-1)?.lease ?? 0n)).ttlSeconds, 110);
});

test('tasks keep their results, and those that waited are done', async () => {
  const tasks = recipes.tasks<string, string>(...named('tasks'));
  await using worker = await tasks.work(({ input }) => `done: ${input}`, { concurrency: 3, maxAttempts: 1 });
  equal((await client.get(`old/名前/tasks/board/workers/${worker.name}`))?.text(), '3');
  for (const id of ['order-7/mail', '', 'order-7']) equal(await tasks.task(id).result(), `done: ${id}`);
});

test('machines and instances are found', async () => {
  const fleet = recipes.fleet(...named('fleet'));
  using view = fleet.view();
  await view.ready;
  deepEqual(
    [...view].map(({ id, state, isSilent }) => [id, state, isSilent]),
    [['rack/é', { load: 1 }, false]],
  );
  await fleet.remove('rack/é');
  await view.until(() => view.size === 0 || undefined, new AbortController().signal);

  const service = recipes.service(...named('service'));
  await using _ = await service.register('second');
  using instances = service.instances();
  await instances.ready;
  const tried: string[] = [];
  const fail = ({ address }: recipes.Instance) => Promise.reject(new Error(`${tried.push(address)}`));
  await rejects(instances.use(fail, { retryIf: () => true }));
  deepEqual(tried.toSorted(), ['second', 'unix:///run/a.sock']);
});

test('what was held keeps others waiting', async () => {
  await rejects(recipes.barrier(...named('barrier')).wait(briefly), /deadline/);
  await rejects(recipes.semaphore(...named('semaphore'), 1).acquire(briefly), /deadline/);
  await rejects(recipes.readWriteLock(...named('rw')).write(briefly), /deadline/);
  await using second = await recipes.doubleBarrier(...named('double'), 2).enter();
  ok(second.isHeld);
});

test('a schedule makes up for what it has missed since', async () => {
  let schedule: recipes.Schedule | undefined;
  const run = await new Promise<recipes.ScheduledRun>((resolve) => {
    schedule = recipes.schedule(...named('schedule'), '@yearly', resolve);
  });
  await schedule?.stop();
  equal(run.due.toISOString(), '2020-01-01T00:00:00.000Z');
});
