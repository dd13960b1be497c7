/** Scenarios of renewing and revoking leases. */
import { Channel } from '../../../client/channel/channel.js';
import { leaseService } from '../../../gen/api.js';
import { outcomeOf } from '../applications.js';
import { faults } from '../faults.js';
import { sleep } from '../runtime.js';
import { type ClientScenario, type Route, routes } from './script.js';

const renewRpc = 'LeaseKeepAlive';

const slowResponses = (route: Route, size: number, ttlSeconds: number, responseMs: number): ClientScenario => ({
  name: `leases of ${ttlSeconds} s survive answers that take ${responseMs} ms at all ${size} endpoints`,
  size,
  async run(script) {
    const lost = await script.holdLeases(script.connect(route), 5, ttlSeconds, 500);
    await sleep(ttlSeconds * 400);
    const sent = script.requestCounter(renewRpc);
    for (const member of script.members) script.pathTo(member).responses.delayMs = responseMs;
    await sleep(ttlSeconds * 2000);
    script.atMost('lost', lost(), 0);
    script.atMost('renewals', sent(), 1.5 * 5 * 6);
  },
});

const common = (route: Route): ClientScenario[] => [
  slowResponses(route, 1, 10, 3600),
  slowResponses(route, 3, 10, 3600),
  slowResponses(route, 1, 20, 5400),
  {
    name: 'trials die down while every member is slower than the interval of short leases',
    async run(script) {
      const lost = await script.holdLeases(script.connect(route), 5, 3, 1000);
      for (const member of script.members) script.pathTo(member).responses.delayMs = 1300;
      await sleep(10_000);
      const sent = script.requestCounter(renewRpc);
      await sleep(20_000);
      script.atMost('lost', lost(), 0);
      script.atMost('renewals', sent(), 1.1 * 5 * 20);
    },
  },
  ...(['notPrimaryLessor', 'timeout', 'hang'] as const).map(
    (response): ClientScenario => ({
      name: `renewals leave a member that serves all other calls, but answers them with ${response}`,
      async run(script) {
        const etcd = script.connect(route);
        const lost = await script.warmUp(etcd).then(() => script.holdLeases(etcd, 3, 5, 1500));
        script.leader.override = (method) => (method === renewRpc ? response : undefined);
        await script.outageMs(sleep(8000), () => etcd.put('a', ''));
        script.atMost('lost', lost(), 0);
      },
    }),
  ),
  {
    name: 'renewals do not alternate between two of five members that leave them unanswered',
    size: 5,
    async run(script) {
      const etcd = script.connect(route);
      const lost = await script.warmUp(etcd).then(() => script.holdLeases(etcd, 2, 20));
      for (const member of [script.leader, script.follower])
        member.override = (method) => (method === renewRpc ? 'hang' : undefined);
      await sleep(22_000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'a short lease leaves a hung member in time, also after a late answer',
    async run(script) {
      const etcd = script.connect(route);
      const lost = await script.warmUp(etcd).then(() => script.holdLeases(etcd, 3, 3, 1000));
      await Promise.all(script.members.map((member) => script.fault('lateResponses', member, 1200)));
      await sleep(3000);
      const used = script.deployment.requests.findLast(({ method }) => method === renewRpc)?.port ?? script.leader;
      await script.fault('unreachable', used, 5000);
      script.atMost('lost', lost(), 0);
    },
  },
  ...[1, 3].map(
    (size): ClientScenario => ({
      name: `a pause does not multiply the renewals at ${size} busy members`,
      size,
      async run(script) {
        const lost = await script.holdLeases(script.connect(route), 200, 12);
        const sent = script.requestCounter(renewRpc);
        for (const member of script.members) member.requestsPerSecond = 80;
        await sleep(3900);
        await Promise.all(script.members.map((member) => script.fault('lateRequests', member, 4500)));
        await sleep(7000);
        script.atMost('lost', lost(), 0);
        // Each lease needs three renewals. After a failover, the pending ones are sent again.
        script.atMost('renewals', sent(), size === 1 ? 200 * 3 + 20 : 200 * 5);
      },
    }),
  ),
  {
    name: 'a slow member reaches the last of many leases',
    size: 1,
    async run(script) {
      const lost = await script.holdLeases(script.connect(route), 150, 30);
      script.leader.requestsPerSecond = 20;
      await sleep(60_000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'renewals leave a member that answers them steadily, but too slowly',
    async run(script) {
      const etcd = script.connect(route);
      // The gaps between this member's responses are shorter than a round trip to another member.
      for (const member of script.members) script.pathTo(member).roundTripMs = 250;
      await script.warmUp(etcd).then(() => sleep(3000));
      const lost = await script.holdLeases(etcd, 80, 10);
      script.leader.requestsPerSecond = 5;
      await sleep(22_000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'the revocation of a chosen ID is not sent twice, and so cannot end a later lease',
    async run(script) {
      const etcd = script.connect(route, [script.leader, script.follower]);
      await etcd.leases.grant(60, { id: 7n });
      const during = script.fault('lateRequests', script.leader, 5000);
      await etcd.leases.revoke(7n).then(() => etcd.leases.grant(60, { id: 7n }));
      await during.then(() => sleep(500));
      script.atMost('lost', !script.deployment.model.leases.has(7n), 0);
    },
  },
];

const clientScenarios: ClientScenario[] = [
  {
    name: "leases survive an election that leaves their only member's streams stuck, as in etcd",
    size: 1,
    async run(script) {
      const lost = await script.holdLeases(script.connect(), 10, 5, 1665);
      await sleep(6000);
      const [electedMs, stuck] = [script.nowMs + 1900, new WeakSet<object>()];
      script.leader.override = (method, call) => {
        if (method === 'LeaseKeepAlive' && script.nowMs < electedMs) stuck.add(call);
        return stuck.has(call) ? 'hang' : undefined;
      };
      await sleep(10_000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'the time that a client takes to connect does not count against its first lease',
    async run(script) {
      const etcd = script.connect();
      for (const member of script.members) void script.fault('unreachable', member, 1900);
      await sleep(1).then(() => script.members.map((member) => (script.pathTo(member).roundTripMs = 200)));
      const lost = await script.holdLeases(etcd, 3, 2);
      await sleep(4000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: "leases of 5 s have time to spare behind a proxy that answers only every 2 s, as etcd's does",
    size: 1,
    async run(script) {
      const lost = await script.holdLeases(script.connect(), 6, 5, 1665);
      const { responses } = script.pathTo(script.leader);
      for (const ms of [2000, 2000, 2000, 2000, 3200, 2000, 2000]) {
        responses.blockedUntilMs = script.nowMs + ms;
        await sleep(ms + 0.5);
      }
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'leases of 6 s outlast a member that needs more than a third of that to renew them all',
    size: 1,
    async run(script) {
      const lost = await script.holdLeases(script.connect(), 10, 6, 2000);
      script.leader.requestsPerSecond = 4.4;
      await sleep(45_000);
      script.leader.requestsPerSecond = Number.POSITIVE_INFINITY;
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'short leases leave a member whose link gets slower and slower',
    async run(script) {
      const etcd = script.connect();
      const lost = await script.warmUp(etcd).then(() => script.holdLeases(etcd, 10, 2, 660));
      for (let ms = 0; ms < 2000; ms += 20, await sleep(100)) script.pathTo(script.leader).roundTripMs = ms;
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'a revocation does not arrive after the client has given up its connection',
    async run(script) {
      const etcd = script.connect('directly', [script.leader, script.follower]);
      await etcd.leases.grant(60, { id: 7n });
      const during = script.fault('lateRequests', script.leader, 12_000);
      await etcd.leases.revoke(7n).then(() => etcd.leases.grant(60, { id: 7n }));
      await during.then(() => sleep(500));
      script.atMost('lost', !script.deployment.model.leases.has(7n), 0);
    },
  },
  {
    name: 'leases survive when their only endpoint moves to another machine without a word',
    size: 1,
    async run(script) {
      const lost = await script.holdLeases(script.connect(), 10, 20, 5000);
      await sleep(6000);
      for (const socket of script.pathTo(script.leader).sockets) socket.isBlackholed = true;
      await sleep(21_000);
      script.atMost('lost', lost(), 0);
    },
  },
  {
    name: 'a signal aborts at the end of the TTL, also between two attempts',
    size: 1,
    async run(script) {
      const etcd = script.connect();
      await script.warmUp(etcd);
      const startedMs = script.nowMs;
      const leases = await Promise.all([4, 7, 11, 16].map((ttlSeconds) => etcd.lease(ttlSeconds)));
      for (const { signal, ttlSeconds } of leases)
        signal.onabort = () => script.atMost('late', script.nowMs - startedMs - ttlSeconds * 1000, 1);
      await script.fault('killed', script.leader, 17_000);
      script.atMost('missing', leases.length - script.results.length, 0);
    },
  },
  {
    name: 'a lease ends when its ID is granted again, and its disposal spares the new one',
    size: 1,
    async run(script) {
      const etcd = script.connect();
      const first = await etcd.lease(3, { id: 7n });
      const { signal } = first;
      await script.bystander().leases.revoke(7n);
      const second = await etcd.lease(3, { id: 7n });
      script.atMost('still alive', !signal.aborted, 0);
      await first[Symbol.asyncDispose]().then(() => sleep(7000));
      script.atMost('lost', !second.isAlive, 0);
    },
  },
  {
    name: 'a client with a long lease reconnects at once, also if its connection breaks while a renewal is overdue',
    size: 1,
    async run(script) {
      const etcd = script.connect();
      await Promise.all([etcd.lease(3600), etcd.lease(3)]);
      script.leader.override = (method) => (method === renewRpc ? 'hang' : undefined);
      for (const ms of [2010, 3000]) {
        await sleep(ms).then(() => script.pathTo(script.leader).reset());
        await sleep(500);
        script.atMost('disconnected', etcd.state !== 'connected', 0);
      }
    },
  },
  {
    name: 'a grant or a revocation that times out has an unknown outcome',
    size: 1,
    async run(script) {
      const { leases } = script.connect('directly', script.members, { requestTimeoutMs: 500 });
      await leases.grant(60, { id: 7n });
      void script.fault('lateResponses', script.leader, 2000);
      for (const call of [leases.revoke(7n), leases.grant(60, { id: 8n })].map(outcomeOf))
        script.atMost('misreported', (await call) !== 'unknown', 0);
    },
  },
];

const proxyScenario: ClientScenario = {
  name: 'the proxy answers each renewal once, also those that a Go client repeats during an outage',
  async run(script) {
    const { deployment, members } = script;
    await script.bystander().leases.grant(60, { id: 7n });
    const proxy = deployment.proxy(members);
    const [path] = deployment.client([proxy]).paths.values();
    using channel = new Channel({ endpoints: path?.url });
    let pending = 0;
    const stream = channel.open(leaseService.leaseKeepAlive, { message: () => pending--, ended() {} });
    for (let round = 0; round < 20; round++, await sleep(500)) {
      for (const member of round === 2 ? members : [])
        void faults.paused({ deployment, member, users: [proxy], ms: member === script.follower ? 4000 : 2000 });
      pending++;
      stream.send({ ID: 7n });
    }
    script.atMost('missing or extra', Math.abs(pending), 0);
  },
};

/** Go's client repeats all pending renewals every half second. */
const repeatedRenewals = (stalled: 'proxy' | 'member', copiesMax: number): ClientScenario => ({
  name: `the proxy merges the renewals that a Go client repeats while the ${stalled} stalls`,
  size: 1,
  async run(script) {
    const [{ deployment }, { leases }] = [script, script.bystander()];
    const granted = await Promise.all(Array.from({ length: 30 }, () => leases.grant(60)));
    const proxy = deployment.proxy(script.members);
    const [path] = deployment.client([proxy]).paths.values();
    using channel = new Channel({ endpoints: path?.url });
    let pending = 0;
    const stream = channel.open(leaseService.leaseKeepAlive, { message: () => pending--, ended() {} });
    await channel.call(leaseService.leaseLeases, {});
    const sent = script.requestCounter(renewRpc);
    const slow = stalled === 'proxy' ? path : proxy.paths.get(script.leader);
    slow?.blockUntil(script.nowMs + 4000);
    for (let round = 0; round < 8; round++, await sleep(500)) {
      pending += granted.length;
      for (const { id } of granted) stream.send({ ID: id });
    }
    await sleep(500);
    script.atMost('missing or extra', Math.abs(pending), 0);
    script.atMost('renewals', sent(), copiesMax * granted.length);
  },
});

export const leaseScenarios: readonly ClientScenario[] = [
  ...routes.flatMap((route) => common(route).map((scenario) => ({ ...scenario, name: `${scenario.name}, ${route}` }))),
  ...clientScenarios,
  proxyScenario,
  repeatedRenewals('proxy', 2),
  repeatedRenewals('member', 4),
];
