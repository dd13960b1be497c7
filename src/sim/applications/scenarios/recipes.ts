/** Scenarios that test how recipes retry writes, and whether their errors report the outcome correctly. */
import type { Init } from '../../../base/message-table.js';
import {
  type CallRequest,
  type Etcd,
  EtcdError,
  type Interceptor,
  type Limits,
  WaitQueue,
} from '../../../client/index.js';
import type { TxnRequest } from '../../../gen/api.js';
import * as recipes from '../../../recipes/index.js';
import { outcomeOf } from '../applications.js';
import { sleep } from '../runtime.js';
import type { ClientScenario, Script } from './script.js';

const isWrite = ({ method, message }: CallRequest): boolean =>
  method === 'Put' ||
  (method === 'Txn' && ((message as Init<TxnRequest>).success ?? []).some(({ requestRange }) => !requestRange));

const timedOut = () => EtcdError.of('timeout', { isOutcomeUnknown: true });

/** Connects a client whose first write to `keys` is handled by `handle`. */
function hookedClient(script: Script, keys: RegExp, handle: (send: () => Promise<unknown>) => Promise<never>): Etcd {
  let isFirst = true;
  const interceptor: Interceptor = (next) => (request) => {
    if (!isFirst || !isWrite(request) || !keys.test(request.key ?? '')) return next(request);
    isFirst = false;
    return handle(() => next({ ...request, signal: undefined }));
  };
  return script.connect('directly', script.members, { interceptors: [interceptor] });
}

/** The first write to `keys` times out, and arrives after `use` has returned. It must change nothing then. */
const lateCopy = (what: string, keys: RegExp, use: (etcd: Etcd) => Promise<unknown>): ClientScenario => ({
  name: `a late copy of ${what} changes nothing`,
  size: 1,
  async run(script) {
    const held: (() => Promise<unknown>)[] = [];
    await use(
      hookedClient(script, keys, async (send) => {
        held.push(send);
        throw timedOut();
      }),
    );
    const { store } = script.deployment.model;
    const { revision } = store;
    for (const send of held) await outcomeOf(send());
    script.atMost('writes missed', 1 - held.length, 0);
    script.atMost('changes', store.revision - revision, 0);
  },
});

const timedWrites: Record<string, (etcd: Etcd, limits: Limits) => Promise<unknown>> = {
  'barrier.hold': (etcd, limits) => recipes.barrier(etcd, 'a').hold(limits),
  'queue.add': (etcd, limits) => recipes.queue(etcd, 'a').add('', limits),
  'queue.start': (etcd, limits) => recipes.queue(etcd, 'a', { startsWhen: 'manual' }).start(limits),
  'goQueue.add': (etcd, limits) => recipes.goQueue(etcd, 'a').add('', limits),
  'goQueue.take': (etcd, limits) => recipes.goQueue(etcd, 'go').take(limits),
  'goPriorityQueue.add': (etcd, limits) => recipes.goPriorityQueue(etcd, 'a').add('', 1, limits),
  'topic.publish': (etcd, limits) => recipes.topic(etcd, 'a').publish('', limits),
  'tasks.submit': (etcd, limits) => recipes.tasks(etcd, 'a').submit('', limits),
  'task.cancel': (etcd, limits) => recipes.tasks(etcd, 'tasks').task('one').cancel(limits),
  'item.done': async (etcd, limits) => (await recipes.queue(etcd, 'queue').take()).done(limits),
};

/** Two items have crashed their workers twice, and the first then hangs until its time limit. */
const hungSuspect: ClientScenario = {
  name: 'a suspect that hangs delays other items by a minute, and other suspects until it ends',
  size: 1,
  async run(script) {
    const etcd = script.connect();
    const jobs = recipes.queue(etcd, 'jobs');
    await jobs.addAll(['hangs', 'suspect', 'other']);
    for (let crash = 0; crash < 2; crash++) {
      await using lease = await etcd.lease(60);
      await jobs.take({ lease });
      await jobs.take({ lease });
    }
    const [sinceMs, startsMs] = [script.nowMs, new Map<string, number>()];
    const handler = (item: recipes.Item) => {
      startsMs.set(item.text(), script.nowMs - sinceMs);
      return item.text() === 'hangs' && new Promise(() => {});
    };
    await using _ = jobs.work(handler, { concurrency: 4, attempts: 3, timeLimitMs: 90_000, ttlSeconds: 60 });
    await sleep(125_000);
    const offMs = (name: string, expectedMs: number) => Math.abs((startsMs.get(name) ?? 0) - expectedMs);
    script.atMost('ms that the other item is off', offMs('other', 60_000), 2_000);
    script.atMost('ms that the second suspect is off', offMs('suspect', 120_000), 2_000);
  },
};

export const recipeScenarios: readonly ClientScenario[] = [
  hungSuspect,
  lateCopy('a campaign', /^election/, async (etcd) => (await etcd.election('election').campaign('1')).proclaim('2')),
  lateCopy("a double barrier's opening", /ready$/, async (etcd) => {
    const pass = async () => (await recipes.doubleBarrier(etcd, 'double', 2).enter()).leave();
    await Promise.all([pass(), pass()]);
  }),
  lateCopy("a subscriber's position", /readers/, async (etcd) => {
    await recipes.topic(etcd, 'topic').subscribe({ name: 'reader' });
  }),
  lateCopy("a schedule's time", /last$/, async (etcd) => {
    await new Promise((resolve) => recipes.schedule(etcd, 'schedule', { everySeconds: 2 }, resolve));
    await sleep(500);
  }),
  lateCopy("a task's progress", /progress$/, async (etcd) => {
    await recipes.tasks(etcd, 'tasks').work(({ report }) => report(1).then(() => sleep(60_000)), { name: 'worker' });
    await recipes.tasks(etcd, 'tasks').submit('');
    await sleep(1000);
  }),
  lateCopy("a machine's report", /reports/, (etcd) => recipes.fleet(etcd, 'fleet').join('one', () => 0)),
  lateCopy('the report of a machine that has left', /reports/, async (etcd) => {
    await (await recipes.fleet(etcd, 'fleet').join('one', () => 0)).leave();
  }),
  {
    name: 'a barrier that is held and released during a pause of its member stays open',
    async run(script) {
      const etcd = script.connect('directly', script.members, { requestTimeoutMs: 2500 });
      await etcd.get('a');
      const [during, barrier] = [script.fault('lateRequests', script.follower, 5000), recipes.barrier(etcd, 'gate')];
      await barrier.hold().then(() => barrier.release());
      await during.then(() => sleep(500));
      script.atMost('held', await etcd.count('gate'), 0);
    },
  },
  {
    name: 'a waiter whose lease was lost does not acquire with the key of that lease',
    size: 1,
    async run(script) {
      const interceptor: Interceptor = (next) => async (request) => {
        if (request.method === 'LeaseRevoke') await sleep(5000);
        return next(request);
      };
      const first = await recipes.semaphore(script.bystander(), 'permits', 1).acquire({ ttlSeconds: 60 });
      const etcd = script.connect('directly', script.members, { interceptors: [interceptor] });
      const waiting = recipes.semaphore(etcd, 'permits', 1).acquire({ ttlSeconds: 4 });
      await sleep(500).then(() => script.fault('killed', script.leader, 4000));
      await first.release();
      const permit = await waiting;
      await sleep(6000);
      script.atMost('lost', !permit.isHeld, 0);
    },
  },
  {
    name: 'a barrier is held although the client cannot reach the leader any more',
    async run(script) {
      const etcd = script.connect();
      await script.warmUp(etcd);
      void script.fault('unreachable', script.leader, 20_000);
      script.atMost('time', await script.timeMs(recipes.barrier(etcd, 'gate').hold()), 2500);
    },
  },
  {
    name: "a waiter with a fixed key does not delete another lease's entry",
    size: 1,
    async run(script) {
      const queue = () => new WaitQueue(script.bystander(), 'queue', { key: 'queue/host' });
      const { entry } = await queue().wait('', {});
      await queue().tryAcquire('', {});
      script.atMost('changes', script.deployment.model.store.revision - entry.revision, 0);
    },
  },
  {
    name: 'a priority queue adds an item once if its answer is lost and another producer follows',
    size: 1,
    async run(script) {
      const etcd = hookedClient(script, /go/, async (send) => {
        await send().then(() => recipes.goPriorityQueue(script.bystander(), 'go').add('other', 1));
        throw timedOut();
      });
      await recipes.goPriorityQueue(etcd, 'go').add('own', 1);
      script.atMost('items', await etcd.count({ prefix: 'go/' }), 2);
    },
  },
  ...[400, 4500].flatMap((responseMs) =>
    [false, true].map(
      (awaitsTake): ClientScenario => ({
        name: `closing ${awaitsTake ? 'after' : 'during'} an aborted take loses no item, if answers take ${responseMs} ms`,
        size: 1,
        async run(script) {
          const [etcd, controller] = [script.connect(), new AbortController()];
          await recipes.goQueue(etcd, 'go').add('');
          script.pathTo(script.leader).responses.delayMs = responseMs;
          const taking = recipes
            .goQueue(etcd, 'go')
            .take({ signal: controller.signal })
            .catch(() => {});
          await sleep(responseMs + 100).then(() => controller.abort());
          if (awaitsTake) await taking;
          await etcd.close();
          script.atMost('lost', 1 - (await script.bystander().count({ prefix: 'go/' })), 0);
        },
      }),
    ),
  ),
  {
    name: 'a refusal of a repeated write has an unknown outcome',
    size: 1,
    async run(script) {
      const etcd = hookedClient(script, /queue/, async (send) => {
        await send();
        script.leader.override = () => 'quotaExceeded';
        throw timedOut();
      });
      script.atMost('misreported', (await outcomeOf(recipes.queue(etcd, 'queue').add(''))) !== 'unknown', 0);
    },
  },
  ...Object.entries(timedWrites).map(
    ([name, write]): ClientScenario => ({
      name: `a timeout of ${name} has an unknown outcome, also behind an interceptor that waits`,
      size: 1,
      async run(script) {
        const other = script.bystander();
        await recipes.goQueue(other, 'go').add('');
        await recipes.queue(other, 'queue').add('');
        await recipes.tasks(other, 'tasks').submit('', { id: 'one' });
        const etcd = hookedClient(script, /^(?!queue\/attempts)/, (send) => send().then(() => new Promise(() => {})));
        script.atMost('misreported', (await outcomeOf(write(etcd, { timeoutMs: 500 }))) !== 'unknown', 0);
      },
    }),
  ),
];
