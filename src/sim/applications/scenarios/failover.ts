/** Scenarios in which calls and watches fail over to another member. */
import { Channel } from '../../../client/channel/channel.js';
import { responsesTo } from '../../../client/responses.js';
import { kvService } from '../../../gen/api.js';
import { outcomeOf } from '../applications.js';
import { sleep } from '../runtime.js';
import { type ClientScenario, type Route, routes, type Script } from './script.js';

const large = 'x'.repeat(100_000);

/** Injects one fault into the member that the client uses, first as a follower and then as the leader. */
function oneFault(route: Route, name: 'killed' | 'paused' | 'cutOff' | 'diskHung' | 'unreachable'): ClientScenario[] {
  return (['follower', 'leader'] as const).map((role) => ({
    name: `reads, writes, watches and leases outlast a ${role} that is ${name}`,
    async run(script) {
      const etcd = script.connect(route, [...new Set([script[role], ...script.members])]);
      const [watch, writer] = [etcd.watch('watched'), script.bystander()];
      await script.warmUp(etcd);
      const lost = await script.holdLeases(etcd, 4, 10, 3300);
      const during = sleep(600).then(() => script.fault(name, script[role], 9000));
      const changed = () => writer.put('watched', '').then(() => watch.next());
      const calls = [() => etcd.get('a'), () => etcd.put('a', ''), changed];
      const [reads = 0, writes = 0, events = 0] = await Promise.all(calls.map((call) => script.outageMs(during, call)));
      const electionMs = role === 'leader' ? 2000 : 0;
      script.atMost('reads', reads, 2200 + electionMs);
      script.atMost('writes', writes, 2200 + electionMs);
      script.atMost('events', events, 4000 + electionMs);
      script.atMost('leases lost', lost(), 0);
    },
  }));
}

/** Connects a client with a 200 ms timeout. Only the follower is near enough to respond in time. */
async function nearClient(script: Script) {
  const etcd = script.connect('directly', script.members, { requestTimeoutMs: 200 });
  for (const member of [script.other, script.leader]) script.pathTo(member).roundTripMs = 300;
  await etcd.get('a');
  return etcd;
}

const common = (route: Route): ClientScenario[] => [
  ...(['killed', 'paused', 'cutOff', 'diskHung', 'unreachable'] as const).flatMap((name) => oneFault(route, name)),
  ...(['cutOff', 'diskHung'] as const).map(
    (name): ClientScenario => ({
      name: `calls with short timeouts leave a member that is ${name}, although it answers serializable reads`,
      async run(script) {
        // Go's client does not require a leader.
        const [etcd, options] = [script.connect(route), { timeoutMs: 300, requireLeader: false }];
        await etcd.get('a');
        const during = script.fault(name, script.follower, 6000);
        await script.bystander().put('a', '');
        void script.outageMs(during, () => etcd.get(`${script.nowMs}`, { serializable: true }));
        script.atMost('gap', await script.outageMs(during, () => etcd.get('a', options)), 2200);
      },
    }),
  ),
  {
    name: 'an election does not move reads from a healthy follower to the hung leader',
    async run(script) {
      const etcd = script.connect(route, [script.follower, script.leader, script.other]);
      await script.warmUp(etcd);
      const during = script.fault('paused', script.leader, 7000);
      script.atMost('gap', await script.outageMs(during, () => etcd.get('a', { timeoutMs: 500 })), 3000);
    },
  },
  {
    name: 'a login leaves a member that passes every other check',
    tokenLifetimeMs: 300_000,
    async run(script) {
      script.follower.override = (method) => (method === 'Authenticate' ? 'hang' : undefined);
      script.atMost('time', await script.timeMs(script.connect(route).get('a')), 2500);
    },
  },
  {
    name: 'logins with short timeouts leave a member that passes every other check',
    tokenLifetimeMs: 300_000,
    async run(script) {
      script.follower.override = (method) => (method === 'Authenticate' ? 'hang' : undefined);
      const etcd = script.connect(route, script.members, { requestTimeoutMs: 500 });
      script.atMost('gap', await script.outageMs(sleep(4000), () => etcd.get('a')), 1500);
    },
  },
  ...[0, 1500].map(
    (pauseMs): ClientScenario => ({
      name: `a large response on a slow link is fetched once, after a pause of ${pauseMs} ms`,
      async run(script) {
        const etcd = script.connect(route);
        await script.warmUp(etcd).then(() => etcd.put('large', large));
        const { downlink } = script.pathTo(script.follower);
        downlink.bytesPerSecond = large.length / 6;
        void script.fault('paused', script.follower, pauseMs);
        script.atMost('time', await script.timeMs(etcd.get('large')), pauseMs + 6500);
        script.atMost('bytes', downlink.bytes, 1.1 * large.length);
      },
    }),
  ),
  {
    name: 'a watch stays while a large event arrives on a slow link',
    async run(script) {
      const watch = script.connect(route).watch('large');
      await watch.ready;
      script.pathTo(script.follower).downlink.bytesPerSecond = large.length / 15;
      await script.bystander().put('large', large);
      script.atMost('time', await script.timeMs(watch.next()), 16_000);
    },
  },
  {
    name: 'a read is completed if its member fails in the middle of the response',
    async run(script) {
      const etcd = script.connect(route);
      await script.bystander().put('large', large);
      script.pathTo(script.follower).downlink.bytesPerSecond = large.length;
      void sleep(500).then(() => script.pathTo(script.follower).reset());
      script.atMost('time', await script.timeMs(etcd.get('large')), 2000);
    },
  },
  {
    name: 'a read gets one whole response if its second attempt is refused and its first one answers',
    async run(script) {
      const etcd = script.connect(route);
      await script.warmUp(etcd).then(() => etcd.put('large', large));
      for (const member of [script.other, script.leader]) member.override = () => 'noLeader';
      void script.fault('paused', script.follower, 3000);
      script.atMost('wrong values', (await etcd.get('large'))?.text() !== large, 0);
    },
  },
  {
    name: 'a write waits for a member that is away for longer than the dial timeout, and is not sent after its own',
    size: 1,
    async run(script) {
      const etcd = script.connect(route, script.members, { dialTimeoutMs: 10_000 });
      void script.fault('killed', script.leader, 6000);
      void outcomeOf(etcd.put('abandoned', '', { timeoutMs: 1000 }));
      script.atMost('time', await script.timeMs(etcd.put('a', '')), 9000);
      script.atMost('late writes', await etcd.count('abandoned'), 0);
    },
  },
  {
    name: 'a watch alone leaves a member whose disk hangs',
    async run(script) {
      const watch = script.connect(route).watch('a');
      await watch.ready.then(() => sleep(3000));
      const during = script.fault('diskHung', script.follower, 15_000);
      await script.bystander().put('a', '');
      script.atMost('time', await script.timeMs(watch.next()), 13_000);
      await during;
    },
  },
  {
    name: 'an idle watch outlasts a stall of its member after a compaction',
    async run(script) {
      const [watch, other] = [script.connect(route).watch('idle'), script.bystander()];
      await watch.ready.then(() => script.warmUp(other));
      await other.compact((await other.put('a', '')).revision);
      await Promise.all([script.fault('diskHung', script.follower, 15_000), other.put('a', '')]);
      await other.put('idle', '');
      script.atMost('time', await script.timeMs(watch.next()), 500);
    },
  },
  {
    name: 'a lock is released through another member if the first hangs',
    async run(script) {
      const etcd = script.connect(route, [script.leader, script.follower]);
      const lock = await etcd.lock('lock');
      void script.fault('unreachable', script.leader, 20_000);
      script.atMost('time', await script.timeMs(lock.release()), 2500);
    },
  },
];

const clientScenarios: ClientScenario[] = [
  {
    name: 'watches leave a member whose disk hangs, although it keeps creating new ones',
    async run(script) {
      const etcd = script.connect();
      const watch = etcd.watch('a');
      await watch.ready;
      const during = script.fault('diskHung', script.follower, 8000);
      void script.outageMs(during, () => etcd.watch('b').ready.catch(() => {}));
      await script.bystander().put('a', '');
      script.atMost('time', await script.timeMs(watch.next()), 4500);
      await during;
    },
  },
  {
    name: 'a waiter leaves a dead member promptly, also after a compaction',
    async run(script) {
      const [etcd, other] = [script.connect('through the proxy'), script.bystander()];
      const held = await other.lock('lock');
      const waiting = etcd.lock('lock');
      await sleep(3000).then(() => script.warmUp(other));
      await other.compact((await other.put('a', '')).revision);
      void script.fault('unreachable', script.follower, 30_000);
      void outcomeOf(etcd.get('a'));
      await held.release();
      script.atMost('time', await script.timeMs(waiting), 7000);
    },
  },
  {
    name: 'a client sends few probes while no member has a leader',
    async run(script) {
      const [etcd, sent] = [script.connect(), script.requestCounter('Range')];
      for (const member of script.members) member.override = () => 'noLeader';
      await outcomeOf(etcd.get('a'));
      script.atMost('requests', sent(), 40);
    },
  },
  {
    name: 'serializable reads go on in a site that is cut off',
    async run(script) {
      const etcd = script.connect();
      await script.warmUp(etcd);
      const during = script.fault('cutOff', script.follower, 15_000);
      for (const member of [script.other, script.leader]) void script.fault('unreachable', member, 15_000);
      void script.outageMs(during, () => etcd.get('a'));
      script.atMost(
        'gap',
        await script.outageMs(during, () => etcd.get('a', { serializable: true, timeoutMs: 500 })),
        1500,
      );
    },
  },
  {
    name: 'a streamed read through the proxy leaves a member that hangs',
    async run(script) {
      const [path] = script.deployment.client([script.deployment.proxy(script.members)]).paths.values();
      using channel = new Channel({ endpoints: path?.url });
      const read = () => responsesTo(channel, kvService.rangeStream, { key: Uint8Array.of(1) }, {}).next();
      await read();
      void script.fault('paused', script.follower, 5000);
      script.atMost('time', await script.timeMs(read()), 2200);
    },
  },
  {
    name: "a new client's first write does not go to a member whose disk hangs",
    async run(script) {
      const during = script.fault('diskHung', script.follower, 4000);
      await script.bystander().put('a', '');
      script.atMost('time', await script.timeMs(script.connect().put('a', '', { timeoutMs: 3000 })), 1000);
      await during;
    },
  },
  {
    name: 'large writes leave a member that only takes them in',
    async run(script) {
      const etcd = script.connect();
      await script.warmUp(etcd);
      script.leader.override = () => 'hang';
      script.atMost('gap', await script.outageMs(sleep(3000), () => etcd.delete(large)), 2500);
    },
  },
  {
    name: 'a pause does not leave a client with a member that is too far away for its calls',
    async run(script) {
      const etcd = await nearClient(script);
      const during = script.fault('paused', script.follower, 3000).then(() => sleep(5000));
      script.atMost('gap', await script.outageMs(during, () => etcd.get('a')), 3900);
    },
  },
  {
    name: 'calls with a short timeout do not keep those with a longer one from moving',
    async run(script) {
      const etcd = await nearClient(script);
      const during = script.fault('paused', script.follower, 7000);
      void script.outageMs(during, () => etcd.get('a'));
      script.atMost('gap', await script.outageMs(during, () => etcd.get('a', { timeoutMs: 1000 })), 3000);
    },
  },
  {
    name: 'a short pause of the leader does not move a client from its follower',
    async run(script) {
      const etcd = script.connect('directly', script.members, { requestTimeoutMs: 200 });
      await script.warmUp(etcd);
      await script.outageMs(
        script.fault('paused', script.leader, 800).then(() => sleep(2000)),
        () => etcd.get('a'),
      );
      script.atMost('moves', (await script.serverOf(etcd)) !== script.follower, 0);
    },
  },
  {
    name: 'a member that pauses again and again costs a client only once',
    async run(script) {
      const etcd = script.connect();
      const pause = () => script.fault('paused', script.follower, 3000).then(() => sleep(3000));
      await etcd.get('a').then(() => script.outageMs(pause(), () => etcd.get('a')));
      script.atMost('gap', await script.outageMs(pause(), () => etcd.get('a')), 300);
    },
  },
  {
    name: 'a serializable read leaves a hung member although the others have no leader',
    async run(script) {
      const etcd = script.connect();
      await etcd.get('a');
      const during = Promise.all([script.follower, script.leader].map((each) => script.fault('paused', each, 6000)));
      script.atMost('time', await script.timeMs(etcd.get('a', { serializable: true })), 4200);
      await during;
    },
  },
  {
    name: 'a read is repeated after a deadline of the server',
    async run(script) {
      script.follower.override = () => 'contextDeadlineExceeded';
      script.atMost('time', await script.timeMs(script.connect().get('a')), 200);
    },
  },
  {
    name: 'a lock, its login and a call wait for a voter while only a learner answers',
    learner: 'plain',
    tokenLifetimeMs: 300_000,
    async run(script) {
      const etcd = script.connect('directly', [script.last, script.follower]);
      const lock = await etcd.lock('lock');
      const during = script.fault('killed', script.follower, 4000).then(() => sleep(12_000));
      script.atMost('time', await script.timeMs(etcd.get('a')), 7000);
      await during;
      script.atMost('locks lost', !lock.isHeld, 0);
    },
  },
  {
    name: 'a client returns to its preferred replica, which has forgotten its token',
    learner: 'replica',
    tokenLifetimeMs: 300_000,
    async run(script) {
      const etcd = script.connect('directly', script.members, { prefer: script.last });
      await etcd.get('a');
      const during = script.fault('restarted', script.last, 2000).then(() => sleep(7000));
      script.atMost('gap', await script.outageMs(during, () => etcd.get('a')), 400);
      script.atMost('away', (await script.serverOf(etcd)) !== script.last, 0);
    },
  },
  {
    name: 'a busy client of a healthy cluster sends nothing but its calls',
    async run(script) {
      const etcd = script.connect();
      await script.warmUp(etcd).then(() => sleep(2000));
      const [reads, statuses] = [script.requestCounter('Range'), script.requestCounter('Status')];
      await script.outageMs(sleep(12_000), () => etcd.put('a', ''));
      script.atMost('requests', reads() + statuses(), 0);
      script.atMost('forwarded', script.deployment.requests.at(-1)?.port !== script.leader, 0);
    },
  },
];

export const failoverScenarios: readonly ClientScenario[] = [
  ...routes.flatMap((route) => common(route).map((scenario) => ({ ...scenario, name: `${scenario.name}, ${route}` }))),
  ...clientScenarios,
];
