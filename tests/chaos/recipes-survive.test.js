// Proves: every recipe goes on after its token has expired, after its password was changed, and after the cluster was
// restored from a backup, on Go etcd and on Quorate. After the restore, nobody believes that it still holds anything.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createWriteStream, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { HistoryResetError, LockEndedError } from '../../dist/client/index.js';
import * as recipes from '../../dist/recipes/index.js';
import { startMember } from '../harness/member.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const tokenSeconds = 2;
/** Only the restore may end a lease. */
const lasting = { ttlSeconds: 300 };
/** For leases that come back with the backup, and that nobody renews. */
const brief = { ttlSeconds: 5 };

/** Waits in the background. A rejection fails the test when the result is needed, and not before. */
function pending(promise) {
  promise.catch(() => {});
  return promise;
}

/** Waits for something that a rival holds until after the fault. */
const contended = (take) => async (etcd, rival) => {
  return async () => {
    const held = await take(rival, brief);
    const waiting = pending(take(etcd, brief));
    return async () => {
      await held.release();
      await (await waiting).release();
    };
  };
};

/** Adds an item after the fault for a worker that has waited since before. */
const handedOver =
  (make, ...priority) =>
  async (etcd) =>
  async () => {
    const taking = pending(make(etcd).take(brief));
    return async (round) => {
      await make(etcd).add(round, ...priority);
      const item = await taking;
      equal(item.text(), round);
      await item.done?.();
    };
  };

/**
 * Each recipe is started once. It returns a function that is called before each fault, which returns the check that
 * follows the fault. `failures` collects errors that nobody awaits.
 */
const scenes = {
  lock: contended((etcd, options) => etcd.lock('lock', options)),
  election: contended((etcd, options) => etcd.election('election').campaign('', options)),
  semaphore: contended((etcd, options) => recipes.semaphore(etcd, 'semaphore', 1).acquire(options)),
  readWriteLock: contended((etcd, options) => recipes.readWriteLock(etcd, 'rw').write(options)),
  take: handedOver((etcd) => recipes.queue(etcd, 'take', { startsWhen: { size: 1 } })),
  goQueue: handedOver((etcd) => recipes.goQueue(etcd, 'go')),
  goPriorityQueue: handedOver((etcd) => recipes.goPriorityQueue(etcd, 'urgent'), 0),

  async items(etcd) {
    const jobs = recipes.queue(etcd, 'items', { json: true });
    const items = jobs.items(brief);
    return async () => {
      const next = pending(items.next());
      return async (round) => {
        await jobs.add(round);
        const { value: item } = await next;
        equal(item.value, round);
        await item.done();
      };
    };
  },

  barrier: async (etcd) => async () => {
    const barrier = recipes.barrier(etcd, 'barrier');
    await barrier.hold();
    const waiting = pending(barrier.wait());
    return () => barrier.release().then(() => waiting);
  },

  doubleBarrier: async (etcd, rival) => async () => {
    const first = pending(recipes.doubleBarrier(etcd, 'double', 2).enter(brief));
    return async () => {
      const entries = await Promise.all([first, recipes.doubleBarrier(rival, 'double', 2).enter(brief)]);
      await Promise.all(entries.map((entry) => entry.leave()));
    };
  },

  async topic(etcd) {
    const news = recipes.topic(etcd, 'news');
    const subscriptions = [await news.subscribe(), await news.subscribe({ name: 'mailer' })];
    const expectNext = async (nexts, value) => {
      for (const next of nexts) equal((await next).value.value, value);
    };
    const ask = () => subscriptions.map((subscription) => pending(subscription.next()));
    return async () => {
      await news.publish('before');
      await expectNext(ask(), 'before');
      const nexts = ask();
      return (round) => news.publish(round).then(() => expectNext(nexts, round));
    };
  },

  async tasks(etcd, _, failures) {
    const tasks = recipes.tasks(etcd, 'tasks');
    const worker = await tasks.work(({ input }) => `done: ${input}`, brief);
    worker.on('error', (cause) => failures.push(cause));
    return async () => async (round) => equal(await (await tasks.submit(round)).result(), `done: ${round}`);
  },

  async service(etcd, _, failures) {
    const service = recipes.service(etcd, 'service');
    const registration = await service.register('10.0.0.1:80', brief);
    const instances = service.instances().on('error', (cause) => failures.push(cause));
    return async () => async (round) => {
      await registration.set(round);
      await instances.until(() => instances.pick()?.metadata === round || undefined);
    };
  },

  async fleet(etcd, _, failures) {
    const fleet = recipes.fleet(etcd, 'fleet');
    let state = 'first';
    const heartbeat = await fleet.join('web', () => state, brief);
    const view = fleet.view().on('error', (cause) => failures.push(cause));
    return async () => async (round) => {
      state = round;
      await heartbeat.report();
      await view.until(() => (view.get('web')?.state === round && !view.get('web').isSilent) || undefined);
    };
  },

  async schedule(etcd, _, failures) {
    let runs = 0;
    recipes
      .schedule(etcd, 'schedule', { everySeconds: 0.2 }, () => runs++, brief)
      .on('error', (cause) => failures.push(cause));
    return async () => () => {
      const before = runs;
      return waitFor('two more runs', () => runs > before + 1);
    };
  },

  async whileLeading(etcd, _, failures) {
    let leadership;
    const lead = async (won, signal) => {
      leadership = won;
      await once(signal, 'abort');
    };
    recipes.whileLeading(etcd, 'leader', brief, lead).catch((cause) => failures.push(cause));
    const leads = async () => leadership !== undefined && (await etcd.txn().if(leadership.held).commit()).succeeded;
    return async () => () => waitFor('the leadership', leads);
  },
};

/** Starts a member with users. `connect` returns a client whose password follows `changePassword`. */
async function startWithUsers(t, program, tokens = 'simple') {
  const secret = join(tempDir(t), 'secret');
  writeFileSync(secret, 'the secret of a test');
  const kind = tokens === 'jwt' ? `jwt,priv-key=${secret},sign-method=HS256,ttl=${tokenSeconds}s` : tokens;
  const member = await startMember(t, { program, flags: [`--auth-token=${kind}`, '--bcrypt-cost=4'] });
  const root = member.connect({ auth: { user: 'root', password: 'root' } });
  const { auth } = member.connect();
  let password = 'first';
  await auth.addUser('root', 'root');
  await auth.grantRole('root', 'root');
  await auth.addUser('app', password);
  await auth.addRole('app');
  await auth.grantPermission('app', 'readwrite', { prefix: '' });
  await auth.grantRole('app', 'app');
  await auth.enable();
  return {
    member,
    root,
    connect: () => member.connect({ auth: () => ({ user: 'app', password }) }),
    async changePassword() {
      await root.auth.changePassword('app', 'second');
      password = 'second';
    },
  };
}

/** Returns a function that restores the member as it is now, with the same cluster id. */
async function backUp(t, member, root) {
  const file = join(tempDir(t), 'backup.db');
  await pipeline(root.maintenance.snapshot(), createWriteStream(file));
  return async () => {
    await member.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    const flags = [
      '--bump-revision=0',
      `--data-dir=${member.dataDir}`,
      `--initial-cluster=${member.initialCluster}`,
      `--initial-advertise-peer-urls=${member.peerUrl}`,
    ];
    await outputOf(
      commandOf(member.program === 'etcd' ? 'etcdutl' : 'quorateutl', 'snapshot', 'restore', file, ...flags),
    );
    await member.start().ready();
  };
}

/** Runs all checks, and names those that fail or do not end. */
async function expectAll(checks, round) {
  const verdicts = await Promise.all(
    checks.map(async ([name, check]) => {
      const ended = check(round).then(
        () => undefined,
        (cause) => `${name}: ${cause.stack}`,
      );
      return Promise.race([ended, sleep(60_000, `${name} still waits`, { ref: false })]);
    }),
  );
  deepEqual(verdicts.filter(Boolean), []);
}

for (const program of ['etcd', 'quorate']) {
  for (const tokens of ['simple', 'jwt'])
    test(`every recipe goes on with ${program} and ${tokens} tokens`, async (t) => {
      const { member, root, connect, changePassword } = await startWithUsers(t, program, tokens);
      const [etcd, rival] = [connect(), connect()];
      const failures = [];
      const started = [];
      for (const [name, start] of Object.entries(scenes)) started.push([name, await start(etcd, rival, failures)]);
      const survives = (round, fault) =>
        t.test(round, async () => {
          const checks = await Promise.all(started.map(async ([name, before]) => [name, await before()]));
          await fault();
          await expectAll(checks, round);
          deepEqual(failures, []);
        });

      // A simple token does not expire while it is used. Waiting for two logins outlasts the rival's token too.
      if (tokens === 'jwt')
        await survives('an expired token', () => once(etcd, 'login').then(() => once(etcd, 'login')));
      await survives('a changed password', changePassword);
      const restore = await backUp(t, member, root);
      for (let i = 0; i < 200; i++) await etcd.put('lost', `${i}`);
      await survives('a restore', restore);
    });

  test(`what was held or submitted after the backup ends with a restore of ${program}`, async (t) => {
    const { member, root, connect } = await startWithUsers(t, program);
    const etcd = connect();
    const jobs = recipes.queue(etcd, 'jobs');
    const news = recipes.topic(etcd, 'news');
    const manual = recipes.queue(etcd, 'manual', { startsWhen: 'manual' });
    await jobs.add('in the backup');
    await manual.addAll(['a', 'b']);
    await news.publish('before the subscription');
    const barrier = recipes.barrier(etcd, 'barrier');
    await barrier.hold();
    // This lease is in the backup, so the cluster goes on renewing it.
    const lease = await etcd.lease(lasting.ttlSeconds);
    const restore = await backUp(t, member, root);

    for (let i = 0; i < 100; i++) await etcd.put('lost', `${i}`);
    const subscription = await news.subscribe({ name: 'slow' });
    defer(t, () => subscription.return());
    await news.publish('lost');
    equal((await subscription.next()).value.value, 'lost');
    await barrier.release();
    await barrier.hold();
    const waiting = pending(barrier.wait());
    await manual.start();
    await (await manual.take()).done();
    const item = await jobs.take({ lease });
    const group = recipes.doubleBarrier(etcd, 'group', 2);
    const [leaving, staying] = await Promise.all([group.enter(lasting), group.enter(lasting)]);
    const left = pending(leaving.leave());
    const held = [
      item,
      staying,
      await recipes.semaphore(etcd, 'semaphore', 1).acquire({ lease }),
      await recipes.readWriteLock(etcd, 'rw').write({ lease }),
    ];
    const result = pending((await recipes.tasks(etcd, 'tasks').submit('lost')).result());

    await restore();
    // Another client publishes, perhaps before this one has noticed anything.
    await recipes.topic(connect(), 'news').publish('after the restore');
    await waitFor('all holders to know', () => held.every(({ isHeld }) => !isHeld), 60_000);
    await rejects(item.done(), LockEndedError);
    await rejects(left, HistoryResetError);
    await rejects(staying.leave(), HistoryResetError);
    await rejects(result, /no such task/);
    equal((await subscription.next()).value.value, 'after the restore');
    await rejects(manual.take({ timeoutMs: 500 }), /deadline/);
    equal(await Promise.race([waiting, sleep(100, 'up')]), 'up');
    await barrier.release();
    await waiting;
    const again = await jobs.take();
    ok(again.text() === 'in the backup' && again.attempt === 1);
  });
}
