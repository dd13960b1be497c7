// Proves: a member counts as a voter for /readyz only once its own list of members says so, and is ready only if
// it can renew leases.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../base/bytes.js';
import { silentLogger } from '../base/logger.js';
import { HealthCounters, healthRoutes } from '../http/health.js';
import type { Assembled } from '../member/assembly.js';
import { MemoryCluster } from './fixtures/memory-cluster.js';
import { MemberProbe } from './member-probe.js';

function isLearner(isListed: boolean): boolean {
  const members = { member: () => (isListed ? {} : undefined) };
  const assembled = { member: { memberId: 1n }, events: { isLearner: false }, members };
  return new MemberProbe(assembled as unknown as Assembled).isLearner();
}

test('a member that has joined and still replays the log has no vote', () => {
  equal(isLearner(false), true);
  equal(isLearner(true), false);
});

test('a follower whose requests do not reach the leader is alive, but not ready', () => {
  const few = new MemoryCluster(3);
  const { parts } = few.member(few.untilLed().id === 1n ? 2 : 1);
  few.settle();
  const routes = new Map(
    healthRoutes({ probe: new MemberProbe(parts), counters: new HealthCounters(), log: silentLogger }),
  );
  const statuses = () =>
    ['/readyz', '/livez', '/health'].map((path) => {
      const request = { method: 'GET', path, body: noBytes, query: '', host: '', headers: {}, secure: false };
      const found: number[] = [];
      routes.get(path)?.(request, ({ status }) => found.push(status));
      few.pass(200);
      return found[0];
    });
  deepEqual(statuses(), [503, 200, 200]);
  few.answer = (_member, _request, answered) => answered({ status: 405, body: noBytes });
  deepEqual(statuses(), [200, 200, 200]);
  few.answer = (_member, _request, answered) => answered(undefined);
  deepEqual(statuses(), [200, 200, 200], 'one lost request is not enough');
  few.pass(7000);
  deepEqual(statuses(), [503, 200, 200]);
});

test('a slow read makes a member unready only after the request timeout', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  const probe = new MemberProbe(follower.parts);
  follower.server.scheduler.add({ run: (nowMs) => probe.tick(nowMs) });
  const results: (string | undefined)[] = [];
  for (const stallMs of [5000, 7500]) {
    few.settle();
    follower.isStalled = true;
    leader.put('key');
    few.pass(100);
    probe.read('linearizable', (error) => results.push(error));
    few.pass(stallMs);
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
    const few = new MemoryCluster(size);
    const leader = few.untilLed();
    few.settle();
    const [absent, follower = leader] = few.members.filter((member) => member !== leader);
    absent?.crash();
    const probes = [leader, follower].map(({ parts, server }) => {
      const probe = new MemberProbe(parts);
      server.scheduler.add({ run: (nowMs) => probe.tick(nowMs) });
      return probe;
    });
    const victim = stalled === 'leader' ? leader : follower;
    const results: (string | undefined)[] = [];
    const ask = () => {
      for (const probe of probes) probe.read('linearizable', (error) => results.push(error));
    };
    victim.isStalled = true;
    leader.put('key');
    few.pass(1500);
    ask();
    few.pass(7500);
    deepEqual(results.splice(0), Array(2).fill('etcdserver: request timed out'));
    ask();
    few.pass(3000);
    victim.isStalled = false;
    few.pass(500);
    deepEqual(results, [undefined, undefined]);
  });
