// Proves: a member counts as a voter for /readyz only once its own list of members says so, and is ready only if
// it can renew leases.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../base/bytes.js';
import { silentLogger } from '../base/logger.js';
import { HealthCounters, healthRoutes } from '../http/health.js';
import type { AssembledMember } from './assembly.js';
import { MemoryCluster } from './fixtures/memory-cluster.js';
import { MemberProbe } from './member-probe.js';

function isLearner(isListed: boolean): boolean {
  const members = { member: () => (isListed ? {} : undefined) };
  const assembled = { member: { memberId: 1n }, events: { isLearner: false }, members };
  return new MemberProbe(assembled as unknown as AssembledMember).isLearner();
}

test('a member that has joined and still replays the log has no vote', () => {
  equal(isLearner(false), true);
  equal(isLearner(true), false);
});

test('a follower whose requests do not reach the leader is alive, but not ready', () => {
  const cluster = new MemoryCluster(3);
  const { assembled } = cluster.member(cluster.untilLeader().id === 1n ? 2 : 1);
  cluster.settle();
  const routes = new Map(
    healthRoutes({ probe: new MemberProbe(assembled), counters: new HealthCounters(), log: silentLogger }),
  );
  const statuses = () =>
    ['/readyz', '/livez', '/health'].map((path) => {
      const request = { method: 'GET', path, body: noBytes, query: '', host: '', headers: {}, secure: false };
      const found: number[] = [];
      routes.get(path)?.(request, ({ status }) => found.push(status));
      cluster.pass(200);
      return found[0];
    });
  deepEqual(statuses(), [503, 200, 200]);
  cluster.handlePeer = (_member, _request, respond) => respond({ status: 405, body: noBytes });
  deepEqual(statuses(), [200, 200, 200]);
  cluster.handlePeer = (_member, _request, respond) => respond(undefined);
  deepEqual(statuses(), [200, 200, 200], 'one lost request is not enough');
  cluster.pass(7000);
  deepEqual(statuses(), [503, 200, 200]);
});

test('a slow read makes a member unready only after the request timeout', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  const probe = new MemberProbe(follower.assembled);
  follower.server.scheduler.add({ run: (nowMs) => probe.tick(nowMs) });
  const results: (string | undefined)[] = [];
  for (const stallMs of [5000, 7500]) {
    cluster.settle();
    follower.isStalled = true;
    leader.put('key');
    cluster.pass(100);
    probe.read('linearizable', (error) => results.push(error));
    cluster.pass(stallMs);
    follower.isStalled = false;
  }
  deepEqual(results, [undefined, 'etcdserver: request timed out']);
});

for (const [size, stalled] of [
  [1, 'leader'],
  [3, 'leader'],
  [3, 'follower'],
] as const)
  test(`no member of ${size} is ready while the quorum needs a ${stalled} whose disk has stalled`, () => {
    const cluster = new MemoryCluster(size);
    const leader = cluster.untilLeader();
    cluster.settle();
    const [absent, follower = leader] = cluster.members.filter((member) => member !== leader);
    absent?.crash();
    const probes = [leader, follower].map(({ assembled, server }) => {
      const probe = new MemberProbe(assembled);
      server.scheduler.add({ run: (nowMs) => probe.tick(nowMs) });
      return probe;
    });
    const victim = stalled === 'leader' ? leader : follower;
    const results: (string | undefined)[] = [];
    const check = () => {
      for (const probe of probes) probe.read('linearizable', (error) => results.push(error));
    };
    victim.isStalled = true;
    leader.put('key');
    cluster.pass(1500);
    check();
    cluster.pass(7500);
    deepEqual(results.splice(0), Array(2).fill('etcdserver: request timed out'));
    check();
    cluster.pass(3000);
    victim.isStalled = false;
    cluster.pass(500);
    deepEqual(results, [undefined, undefined]);
  });
