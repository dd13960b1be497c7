/** Tests the proxy's watch contract: whatever other clients do, a watch gets what it would get at a member. */
import type { Etcd } from '../../../client/index.js';
import { Applications } from '../applications.js';
import { CheckedWatch, type WatchSpec } from '../checked-watch.js';
import { emulateEtcdOrder } from '../etcd-order.js';
import { Program, sleep } from '../runtime.js';
import { sharedWatches } from '../workloads/proxy.js';
import { setQuota } from './quotas.js';
import type { ClientScenario, Script } from './script.js';

const large = 'x'.repeat(100_000);

/** A proxy in front of the given members, and a client that bypasses it to write. */
function setUp({ deployment, members, leader }: Script, endpoints = members, windowBytesMax = 1 << 26) {
  const proxy = deployment.proxy(endpoints, { windowBytesMax });
  const { etcd } = deployment.client([proxy]);
  const watch = (spec: WatchSpec, client: Etcd = etcd) => new CheckedWatch(deployment, client, spec);
  const upstreamBytes = () => [...proxy.paths.values()][0]?.downlink.bytes ?? 0;
  return { proxy, etcd, watch, upstreamBytes, writer: deployment.client([leader]).etcd };
}

const countFailed = (watches: readonly CheckedWatch[]): number =>
  watches.filter(({ state, missing }) => state !== 'running' || missing.length > 0).length;

export const proxyWatchScenarios: readonly ClientScenario[] = [
  {
    name: 'live watches behind the proxy are prompt beside replays, future watches and compactions',
    async run(script) {
      const { deployment } = script;
      const connect = () => ({ ...deployment.client(), program: new Program(deployment.runtime) });
      const noFaults = { kind: 'single', lastUnstableMs: 0, leaderlessMsMax: 0, faults: 0, retries: 0 } as const;
      const run = new Applications(deployment, [connect(), connect(), connect()], noFaults);
      sharedWatches(run);
      await sleep(8000);
      await run.end();
      script.atMost('runs without writes', run.steps === 0, 0);
    },
  },
  ...(['a lost quorum', 'the loss of its member'] as const).map(
    (fault): ClientScenario => ({
      name: `a quiet watch behind the proxy outlasts a compaction and ${fault}, and gets progress`,
      async run(script) {
        const { follower, other, leader } = script;
        const { watch, writer } = setUp(script, fault === 'a lost quorum' ? [follower] : script.members);
        const watches = [watch({ key: 'quiet' }), watch({ key: 'future', startRevision: 1000 })];
        await sleep(100).then(() => script.warmUp(writer));
        await writer.compact((await writer.put('a', '')).revision);
        if (fault === 'a lost quorum') await Promise.all([other, leader].map((it) => script.fault('paused', it, 8000)));
        else await sleep(2200).then(() => script.fault('killed', follower, 500));
        await sleep(5000);
        watches[0]?.requestProgress();
        await sleep(100);
        script.atMost('unanswered requests', watches[0]?.progressRequestedMs !== undefined, 0);
        await writer.put('quiet', '');
        await sleep(100);
        script.atMost('failed watches', countFailed(watches), 0);
      },
    }),
  ),
  {
    name: 'quiet watches behind the proxy are notified as often as at a member, whatever other watches get',
    progressNotifyMs: 1000,
    async run(script) {
      const { watch, writer } = setUp(script);
      emulateEtcdOrder(script.deployment);
      const specs = [{ key: 'app/quiet' }, { key: 'app/', noPut: true }, { key: 'alone' }, { key: 'app/busy' }];
      watch({ key: 'app/' });
      await sleep(100);
      const pairs = specs
        .map((spec) => ({ ...spec, progressNotify: true }))
        .map((it) => [watch(it), watch(it, writer)]);
      for (const isBusy of [false, true]) {
        for (const each of pairs.flat()) each.notifications = 0;
        for (let at = 0; at < 30; at++, await sleep(200)) if (isBusy) await writer.put('app/busy', '');
        const gaps = pairs.map(([proxied, direct]) => (proxied?.notifications ?? 0) - (direct?.notifications ?? 0));
        script.atMost('fewer', -Math.min(...gaps), 1);
        script.atMost('more', Math.max(...gaps), 1);
        script.atMost('members that send none', pairs[0]?.[1]?.notifications === 0, 0);
      }
    },
  },
];

export const largeProxyWatchScenarios: readonly ClientScenario[] = [
  {
    name: 'a replay behind the proxy is served after a member has restarted, and so has forgotten the tokens',
    tokenLifetimeMs: 300_000,
    async run(script) {
      const { follower, other, leader } = script;
      const { etcd, watch, writer } = setUp(script, [follower, other, leader]);
      const { revision } = await writer.put('old', '');
      const live = watch({ key: 'live' });
      await etcd.get('old');
      await script.fault('restarted', follower, 1000);
      await sleep(5000);
      const replay = watch({ key: 'old', startRevision: revision });
      await sleep(1000);
      script.atMost('failed watches', countFailed([live, replay]), 0);
    },
  },
  ...(['killed', 'paused'] as const).map(
    (fault): ClientScenario => ({
      name: `a replay behind the proxy goes on at another member if its own is ${fault}`,
      async run(script) {
        const { follower, other, leader } = script;
        const { watch, writer } = setUp(script, [follower, other, leader]);
        // A member sends at most 1,000 revisions at once.
        for (let at = 0; at < 3500; at++) await writer.put('log/old', 'x'.repeat(400));
        const replay = watch({ key: 'log/', startRevision: 1 });
        while (replay.nextRevision === 1) await sleep(1);
        const during = script.fault(fault, follower, 25_000);
        await sleep(fault === 'killed' ? 1000 : 5000);
        script.atMost('failed watches', countFailed([replay]), 0);
        await during;
      },
    }),
  ),
  {
    name: '1,000 live watchers of one prefix cost one upstream watch, also after their member has failed',
    async run(script) {
      const { proxy, watch, writer } = setUp(script);
      const { requests } = script.deployment;
      let isBusy = true;
      script.deployment.spawn(async () => {
        while (isBusy) await writer.put('other', '');
      });
      const watches = Array.from({ length: 1000 }, () => watch({ key: 'app/', progressNotify: true }));
      await sleep(50);
      isBusy = false;
      await writer.put('app/a', '');
      await script.fault('killed', script.follower, 500);
      await writer.put('app/b', '');
      await sleep(500);
      const creates = requests.filter(({ method, message }) => method === 'Watch' && message[0] === 0x0a);
      script.atMost('watches created at two members', creates.length, 2);
      script.atMost('upstream watches', proxy.watches().feeds, 1);
      script.atMost('failed watches', countFailed(watches), 0);
    },
  },
  {
    name: 'a slow replay behind the proxy fetches its history once, delays nobody, and then shares a feed',
    async run(script) {
      const { proxy, watch, writer, upstreamBytes } = setUp(script, script.members, 300_000);
      // A response has up to 1,000 revisions.
      const [count, value] = [3000, 'x'.repeat(1500)];
      for (let at = 0; at < count; at += 100)
        await Promise.all(Array.from({ length: 100 }, () => writer.put('log/old', value)));
      const [live, slow] = [watch({ key: 'log/' }), watch({ key: 'log/', startRevision: 1 })];
      slow.stream.pause();
      await sleep(500);
      await writer.put('log/live', '');
      await sleep(20);
      script.atMost('late events', countFailed([live]), 0);
      slow.stream.resume();
      await sleep(1000);
      await writer.put('log/live', '');
      await sleep(20);
      script.atMost('percent fetched', (100 * upstreamBytes()) / count / value.length, 110);
      script.atMost('failed watches', countFailed([live, slow]), 0);
      script.atMost('upstream watches', proxy.watches().feeds, 1);
    },
  },
  {
    name: 'replays that stall behind the proxy delay no call, and other replays only briefly',
    concurrentStreamsMax: 4,
    async run(script) {
      const { etcd, watch, writer, upstreamBytes } = setUp(script);
      for (let at = 0; at < 80; at++) await writer.put('log/old', large);
      const { revision } = await writer.put('late', '');
      const stalled = Array.from({ length: 4 }, () => watch({ key: 'log/', startRevision: 1, fragment: true }));
      for (const { stream } of stalled) stream.pause();
      await sleep(500);
      script.atMost('ms for a put', await script.timeMs(etcd.put('other', '')), 50);
      const late = watch({ key: 'late', startRevision: revision });
      await sleep(1000);
      script.atMost('late replays', countFailed([late]), 0);
      script.atMost('MB fetched for each', upstreamBytes() / stalled.length / 1e6, 4);
      for (const { stream } of stalled) stream.resume();
      await sleep(1000);
      script.atMost('percent fetched', upstreamBytes() / stalled.length / 80 / 1000, 110);
      script.atMost('failed watches', countFailed(stalled), 0);
    },
  },
  {
    name: 'a reader that stalls until the proxy has dropped its events fetches them once more',
    async run(script) {
      const { watch, writer, upstreamBytes } = setUp(script, script.members, 300_000);
      const [live, slow, count] = [watch({ key: 'log/' }), watch({ key: 'log/' }), 20];
      await sleep(100);
      slow.stream.pause();
      for (let at = 0; at < count; at++) await writer.put('log/large', large);
      slow.requestProgress();
      slow.stream.resume();
      await sleep(1000);
      script.atMost('percent fetched', upstreamBytes() / count / 1000, 200);
      script.atMost('failed watches', countFailed([live, slow]), 0);
      script.atMost('unanswered requests', slow.progressRequestedMs !== undefined, 0);
    },
  },
  {
    name: 'readers that stall in a large response keep their streams, and keep no other replay waiting',
    async run(script) {
      const { proxy, watch, writer } = setUp(script, script.members, 1_000_000);
      for (let at = 0; at < 30; at++) await writer.put('log/old', large);
      const stalled = Array.from({ length: 3 }, () => watch({ key: 'log/', startRevision: 1 }));
      for (const { stream } of stalled) stream.pause();
      await sleep(100);
      const reader = watch({ key: 'log/', startRevision: 1 });
      await sleep(5000);
      script.atMost('late replays', countFailed([reader]), 0);
      script.atMost('MB held', proxy.watches().windowBytes / 1e6, 1);
      await script.fault('killed', script.follower, 500);
      for (const { stream } of stalled) stream.resume();
      await sleep(3000);
      script.atMost('failed watches', countFailed(stalled), 0);
    },
  },
  {
    name: 'the proxy receives a large event for many tokens in turn',
    tokenLifetimeMs: 300_000,
    async run(script) {
      const { proxy, watch, writer, upstreamBytes } = setUp(script, [script.follower]);
      const clients = Array.from({ length: 40 }, () => script.deployment.client([proxy]).etcd);
      await Promise.all(clients.map((client) => client.get('login')));
      const watches = clients.map((client) => watch({ key: 'large' }, client));
      await sleep(500);
      const put = writer.put('large', large.repeat(10));
      while (proxy.watches().windowBytes === 0) await sleep(1);
      script.atMost('MB received before one event is complete', upstreamBytes() / 1e6, 25);
      await put.then(() => sleep(3000));
      script.atMost('failed watches', countFailed(watches), 0);
    },
  },
  {
    name: 'a large event behind a proxy with a namespace does not wait for large lists',
    async run(script) {
      const { deployment } = script;
      const proxy = deployment.proxy([script.follower], { namespace: 'app/' });
      const [{ etcd }, { etcd: writer }] = [deployment.client([proxy]), deployment.client([script.leader])];
      for (let at = 0; at < 10; at++) await writer.put(`app/list/${at}`, large.repeat(10));
      using watch = etcd.watch('live');
      await watch.ready;
      for (const { downlink } of proxy.paths.values()) downlink.bytesPerSecond = 12e6;
      const lists = Promise.all([1, 2, 3].map(() => etcd.list({ prefix: 'list/' })));
      await sleep(200);
      await writer.put('app/live', large.repeat(4));
      script.atMost('ms for the event', await script.timeMs(watch.next()), 1000);
      await lists;
    },
  },
  ...[1, 50].map(
    (logins): ClientScenario => ({
      name: `a new proxy brings back 1,000 watches of 100 ranges and ${logins} logins, in a quota of 110`,
      hasQuotas: true,
      tokenLifetimeMs: 300_000,
      async run(script) {
        const { deployment } = script;
        const { proxy, watch, writer } = setUp(script);
        const clients = Array.from({ length: logins }, () => deployment.client([proxy]).etcd);
        const keyOf = (at: number) => `app/${at % 100}/`;
        await Promise.all(clients.map((client) => client.get('login')));
        const { revision: startRevision } = await writer.put('start', '');
        await Promise.all(Array.from({ length: 100 }, (_, at) => writer.put(keyOf(at), '')));
        await setQuota(script, { watches: 110 });
        const resume = (_: unknown, at: number) => watch({ key: keyOf(at), startRevision }, clients[at % logins]);
        const watches = Array.from({ length: 1000 }, resume);
        for (let at = 0; at < 100; at++, await sleep(100)) await writer.put(keyOf(at), '');
        script.atMost('failed watches', countFailed(watches), 0);
        script.atMost('upstream watches', proxy.watches().feeds, 100);
      },
    }),
  ),
];
