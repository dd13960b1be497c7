/** Scenarios of the limits on a user's leases and watches. */
import { QuotaExceededError } from '../../../client/index.js';
import { noLimits } from '../../../quotas/rules.js';
import { queue, tasks, topic } from '../../../recipes/index.js';
import { outcomeOf } from '../applications.js';
import { CheckedWatch } from '../checked-watch.js';
import { sleep } from '../runtime.js';
import { type ClientScenario, type Route, routes, type Script } from './script.js';

const withUsers = { hasQuotas: true, tokenLifetimeMs: 300_000 };

export function setQuota({ deployment }: Script, limits: Partial<typeof noLimits>): Promise<void> {
  deployment.quotas.rules = [
    { number: 1, subject: 'user', name: 'root', warnOnly: false, exemptUpdates: [], ...noLimits, ...limits },
  ];
  return sleep(300);
}

const resumedWatches = (route: Route): ClientScenario => ({
  ...withUsers,
  name: `a quota refuses a new watch ${route}, and resumed ones wait for room`,
  async run(script) {
    const etcd = script.connect(route, [script.follower]);
    await setQuota(script, { watches: 10 });
    const keys = [...'0123456789'];
    const watches = keys.map((key) => etcd.watch(key));
    await Promise.all(watches.map(({ ready }) => ready));
    const error = await etcd
      .watch('new')
      .next()
      .catch((cause: unknown) => cause);
    script.atMost('other errors', !(error instanceof QuotaExceededError), 0);
    await setQuota(script, { watches: 4 });
    script.pathTo(script.follower).reset();
    await sleep(2000);
    let events = 0;
    for (const watch of watches) script.deployment.spawn(() => watch.next().then(() => events++));
    for (const key of keys) await etcd.put(key, '');
    const sent = script.requestCounter('Watch');
    await sleep(10_000);
    script.atMost('watches beside the limit', Math.abs(events - 4), 0);
    script.atMost('attempts', sent(), 20);
    await setQuota(script, { watches: 10 });
    await sleep(1500);
    script.atMost('missed events', 10 - events, 0);
  },
});

/** With `hasStream`, the quota rejects single watches of an open stream. Otherwise it rejects the stream. */
const backgroundWatches = (route: Route, hasStream: boolean): ClientScenario => ({
  ...withUsers,
  name: `mirrors and recipes ${route} outlast the refusal of their ${hasStream ? 'watches' : 'stream'}`,
  async run(script) {
    const [etcd, other] = [script.connect(route, [script.follower]), script.bystander()];
    await setQuota(script, { watches: 1 });
    await (hasStream ? etcd : script.bystander(script.follower)).watch('leaked').ready;
    using mirror = etcd.mirror('key');
    let errors = 0;
    mirror.on('error', () => errors++);
    const timeoutMs = 30_000;
    const taken = script.timeMs(
      queue(etcd, 'queue')
        .take({ timeoutMs })
        .then((item) => item.done()),
    );
    const received = script.timeMs(
      topic(etcd, 'topic')
        .subscribe()
        .then((messages) => messages.next()),
    );
    const worker = await tasks(etcd, 'pool').work(() => {});
    worker.on('error', () => errors++);
    await sleep(5000);
    const error = await etcd
      .watch('new')
      .next()
      .catch((cause: unknown) => cause);
    script.atMost('other errors', !(error instanceof QuotaExceededError), 0);
    await other.put('key', '');
    await queue(other, 'queue').add('item');
    await setQuota(script, { watches: 100 });
    await sleep(2000);
    await topic(other, 'topic').publish('news');
    const task = await tasks(other, 'pool').submit('');
    script.atMost('ms for a task', await script.timeMs(task.result({ timeoutMs })), 1000);
    script.atMost('ms for an item and a message', Math.max(await taken, await received), 12_000);
    script.atMost('errors and stale mirrors', errors + Number(!mirror.has('key')), 0);
    await worker.leave();
  },
});

/** With `resumes`, the watches hit the quota when they resume after a reset. Otherwise they hit it at creation. */
const recipesOverQuota = (route: Route, resumes: boolean): ClientScenario => ({
  ...withUsers,
  name: `locks, queues and tasks ${route} go on while a quota refuses their ${resumes ? 'resumed' : 'new'} watches`,
  async run(script) {
    const [etcd, other] = [script.connect(route, [script.follower]), script.bystander()];
    const timeoutMs = 30_000;
    await script.bystander(script.follower).watch('leaked').ready;
    const first = await other.lock('wanted');
    if (!resumes) await setQuota(script, { watches: 1 });
    const held = await etcd.lock('held');
    const waits = [etcd.lock('wanted', { timeoutMs }), queue(etcd, 'queue').take({ timeoutMs })];
    const worker = await tasks(etcd, 'pool').work(() => {});
    await sleep(2000);
    await setQuota(script, { watches: 1 });
    if (resumes) script.pathTo(script.follower).reset();
    await sleep(2000);
    await Promise.all([first.release(), other.delete({ prefix: 'held/' }), queue(other, 'queue').add('item')]);
    const task = await tasks(other, 'pool').submit('');
    script.atMost('ms for all', await script.timeMs(Promise.all([...waits, task.result({ timeoutMs })])), 3000);
    await sleep(1000);
    script.atMost('deleted locks that count as held', held.isHeld, 0);
    await worker.leave();
  },
});

const unseenClaims: ClientScenario = {
  ...withUsers,
  name: "a worker's slot is freed although its claim came and went between two listings",
  async run(script) {
    await script.bystander(script.follower).watch('leaked').ready;
    await setQuota(script, { watches: 1 });
    const pool = tasks(script.bystander(script.follower), 'pool');
    const worker = await pool.work(() => {});
    const submitted = await Promise.all([...'01234567'].map((input) => pool.submit(input)));
    const results = Promise.all(submitted.map((task) => task.result({ timeoutMs: 30_000 })));
    script.atMost('ms for all', await script.timeMs(results), 20_000);
    await worker.leave();
  },
};

const proxyScenarios: readonly ClientScenario[] = [
  {
    ...withUsers,
    name: 'watches that resume at another proxy wait for room, at a bounded rate',
    async run(script) {
      const { deployment, follower } = script;
      let proxy = deployment.proxy([follower]);
      const { etcd, paths } = deployment.client([{ accept: (socket) => proxy.accept(socket) }]);
      const keys = [...'0123456789'];
      const events = script.timeMs(Promise.all(keys.map((key) => etcd.watch(key).next())));
      await sleep(500);
      await setQuota(script, { watches: 11 });
      proxy = deployment.proxy([follower]);
      for (const path of paths.values()) path.reset();
      await sleep(2000);
      const sent = script.requestCounter('Watch');
      await sleep(10_000);
      script.atMost('attempts', sent(), 100);
      for (const key of keys) await etcd.put(key, '');
      await setQuota(script, { watches: 20 });
      script.atMost('ms until all events', await events, 16_000);
    },
  },
  ...(
    [
      [10, 1],
      [30, 1],
      [36, 6],
    ] as const
  ).map(
    ([count, ranges]): ClientScenario => ({
      ...withUsers,
      name: `${count} replays behind the proxy end up on one feed for each of ${ranges} ranges, although a quota allows only 10 watches`,
      async run(script) {
        const { deployment } = script;
        const proxy = deployment.proxy([script.follower]);
        const { etcd } = deployment.client([proxy]);
        const { revision } = await etcd.put('app/a', '');
        await setQuota(script, { watches: 10 });
        const specOf = (at: number) => ({
          key: `app/${ranges > 1 ? Math.floor(at / ranges) : ''}`,
          startRevision: revision,
        });
        const watches = Array.from({ length: count }, (_, at) => new CheckedWatch(deployment, etcd, specOf(at)));
        await sleep(2000);
        await etcd.put('app/5', '');
        await sleep(100);
        script.atMost('failed', watches.filter((it) => it.state !== 'running' || it.missing.length > 0).length, 0);
        script.atMost('upstream watches', proxy.watches().feeds, ranges);
      },
    }),
  ),
  ...[0, 20, 100].map(
    (laterMs): ClientScenario => ({
      ...withUsers,
      name: `a watch above the quota, ${laterMs} ms after others have resumed behind the proxy, displaces none of them`,
      async run(script) {
        const { deployment } = script;
        const proxy = deployment.proxy([script.follower]);
        const [{ etcd }, writer] = [deployment.client([proxy]), script.bystander()];
        const keys = [...'0123456789'];
        const { revision: startRevision } = await etcd.put('start', '');
        for (const key of keys) await writer.put(key, '');
        await setQuota(script, { watches: keys.length });
        const resumed = keys.map((key) => new CheckedWatch(deployment, etcd, { key, startRevision }));
        while (resumed.some(({ missing }) => missing.length > 0)) await sleep(1);
        await sleep(laterMs);
        const extra = new CheckedWatch(deployment, deployment.client([proxy]).etcd, { key: 'extra' });
        const sibling = new CheckedWatch(deployment, etcd, { key: 'sibling' });
        for (let round = 0; round < 80; round++, await sleep(100)) await writer.put(`${round % 10}`, '');
        script.atMost('failed', resumed.filter((it) => it.state !== 'running' || it.missing.length > 0).length, 0);
        script.atMost('running above the quota', [extra, sibling].filter((it) => it.state === 'running').length, 0);
      },
    }),
  ),
  ...[1, 20].map(
    (logins): ClientScenario => ({
      ...withUsers,
      name: `the proxy's idle feeds give way to new watches of ${logins === 1 ? 'the same' : 'another'} login`,
      async run(script) {
        const proxy = script.deployment.proxy([script.follower]);
        const clients = Array.from({ length: logins }, () => script.deployment.client([proxy]).etcd);
        await setQuota(script, { watches: 5 });
        let rejected = 0;
        for (let key = 0; key < 20;)
          for (const etcd of clients) {
            using watch = etcd.watch(`${++key}`);
            await watch.ready;
            await etcd.put(`${key}`, '');
            await watch.next().catch(() => rejected++);
          }
        script.atMost('refused', rejected, 0);
      },
    }),
  ),
];

export const quotaScenarios: readonly ClientScenario[] = [
  ...routes.map(resumedWatches),
  ...routes.flatMap((route) => [true, false].map((hasStream) => backgroundWatches(route, hasStream))),
  ...routes.flatMap((route) => [true, false].map((resumes) => recipesOverQuota(route, resumes))),
  unseenClaims,
  ...proxyScenarios,
  {
    ...withUsers,
    name: 'a grant is refused exactly when the model has the limit of leases from that member',
    async run(script) {
      const { random, model } = script.deployment;
      const clients = script.members.map((member) => ({ etcd: script.bystander(member), ids: new Set<bigint>() }));
      await setQuota(script, { leases: 3 });
      let wrong = 0;
      for (let step = 0; step < 80; step++, await sleep(200)) {
        const { etcd, ids } = random.pick(clients);
        const live = [...model.leases.keys()].filter((id) => ids.has(id));
        if (live.length > 0 && random.oneIn(3)) await random.pick(clients).etcd.leases.revoke(random.pick(live));
        else {
          const outcome = await outcomeOf(etcd.leases.grant(500).then(({ id }) => ids.add(id)));
          if (outcome !== (live.length < 3 ? 'applied' : 'rejected')) wrong++;
        }
      }
      script.atMost('wrong verdicts', wrong, 0);
    },
  },
];
