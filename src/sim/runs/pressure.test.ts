// Proves, in a simulated cluster: members reject growth only while no quorum of voters has space, and before they
// propose it. Updates pass, NOSPACE comes only beyond the reserve, and both end by themselves. When disks fill in turn,
// a voter that the quorum needs keeps the margin of its disk for deletions.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { AlarmRequest_AlarmAction, AlarmType, Auth, KV, Lease, Maintenance } from '../../gen/etcdserverpb/rpc_pb.js';
import { pressureRoute } from '../../http/pressure.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { errors } from '../../wire/errors.js';
import { messageType } from '../../wire/raftpb/types.js';

const noSpace = errors.noSpace.text;
const all = [1, 2, 3];
const keyOf = (n: number) => `pods/${n}`.padEnd(2000, '.');

const ample = { headroom: 9, growthBytes: 1e9, isExhausted: false, isWaiting: false };
const disks = {
  ample,
  low: { ...ample, headroom: 0.5 },
  atMargin: { ...ample, headroom: 0 },
  exhausted: { ...ample, headroom: 0, isExhausted: true },
  waiting: { ...ample, headroom: 0, isExhausted: true, isWaiting: true },
};

class Cluster extends MemoryServers {
  /** Each report that was sent, as `RECEIVER:REPORT`. */
  readonly reports = new Set<string>();

  /** The `small` members have memory for about 100 keys. */
  constructor(small: readonly number[] = [], size = 3) {
    super(size);
    for (const own of this.members) for (const { id } of this.members) if (id !== own.id) own.activeSince.set(id, 0);
    for (const number of small) Object.assign(this.member(number).assembled.resources.budget, { stateBytes: 400_000 });
    this.handlePeer = ({ id, assembled }, request, respond) => {
      const [prefix, handler] = pressureRoute(assembled.member.clusterId, assembled.resources);
      if (!request.path.startsWith(prefix)) return respond(undefined);
      this.reports.add(`${id}:${request.path.split('/').at(-1)}`);
      handler({ ...request, query: '', host: '', secure: false }, ({ status }) => respond({ status, body: noBytes }));
    };
  }

  wait(ms: number): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs;) this.turn();
  }

  put(number: number, key: string, token?: string): string | undefined {
    return this.request(number, KV.method.put, { key: utf8(key) }, token).error;
  }

  /** Writes through the first member until it rejects a write. */
  fill(token?: string): void {
    for (let n = 0; this.put(1, keyOf(n), token) === ''; n++) {
      ok(n < 1000, 'nothing was refused');
      this.wait(100);
    }
    this.wait(200);
  }

  setDisk(number: number, state: keyof typeof disks, waitMs = 1500): void {
    const space = { ...disks[state], mayUseReserve: false, admits: () => space.mayUseReserve || space.headroom > 0 };
    Object.assign(this.member(number).assembled.store.values, { space });
    this.wait(waitMs);
  }

  stop(number: number): void {
    const member = this.member(number);
    member.crash();
    for (const { activeSince } of this.members) activeSince.delete(member.id);
  }

  start(number: number): void {
    const member = this.member(number);
    member.restart();
    for (const { activeSince } of this.members) activeSince.set(member.id, this.nowMs);
  }

  decisions(number: number): Record<string, number> {
    return Object.fromEntries(this.member(number).assembled.counters.server.admissionDecisions);
  }

  get hasAlarm(): boolean {
    this.wait(300);
    return this.member(1).assembled.alarms.noSpace;
  }
}

test('while most members are low on memory, all refuse growth, until Kubernetes has shrunk its data', () => {
  const cluster = new Cluster([2, 3]);
  cluster.fill();
  cluster.wait(8000);
  const { localMember } = cluster.member(1);
  const { committed } = localMember;
  const creation = { request: { case: 'requestPut', value: { key: utf8('new') } } } as const;
  const nested = { request: { case: 'requestTxn' as const, value: { failure: [creation] } } };
  for (const number of all) {
    equal(cluster.put(number, 'new'), noSpace);
    equal(cluster.request(number, KV.method.txn, { success: [nested] }).error, noSpace);
    equal(cluster.request(number, Lease.method.leaseGrant, { TTL: 60n }).error, noSpace);
    equal(cluster.request(number, Auth.method.roleAdd, { name: 'r' }).error, noSpace);
  }
  equal(cluster.hasAlarm, false);
  equal(localMember.committed, committed);
  deepEqual(cluster.decisions(2), { lowResources: 4 });
  for (const number of all) equal(cluster.put(number, keyOf(number)), '');
  equal(cluster.request(2, KV.method.deleteRange, { key: utf8('pods/'), rangeEnd: utf8('pods0') }).error, '');
  const update = { request: { case: 'requestPut', value: { key: utf8(keyOf(1)) } } } as const;
  const guard = { key: utf8(keyOf(1)), target: 2, targetUnion: { case: 'modRevision', value: 3n } } as const;
  equal(cluster.request(2, KV.method.txn, { compare: [guard], success: [update] }).responses[0]?.succeeded, false);
  equal(cluster.request(2, Lease.method.leaseGrant, { TTL: 15n }).error, '');
  equal(cluster.put(1, 'compact_rev_key'), '');
  equal(cluster.request(1, KV.method.compact, { revision: BigInt(localMember.revision) }).error, '');
  cluster.wait(300);
  for (const { assembled } of cluster.members)
    while (!assembled.store.compactor.idle) assembled.store.compactor.step(cluster.nowMs);
  cluster.wait(300);
  for (const number of all) equal(cluster.put(number, `new${number}`), '');
  equal(cluster.hasAlarm, false);
});

test('updates that use up the reserve raise NOSPACE, and all members have applied the same', () => {
  const cluster = new Cluster([2, 3]);
  cluster.fill();
  for (let n = 0; cluster.put(1, keyOf(0)) === ''; n++) ok(n < 5000, 'nothing was refused');
  ok(cluster.hasAlarm);
  equal(new Set(cluster.members.map(({ localMember }) => localMember.revision)).size, 1);
  equal(cluster.put(2, keyOf(0)), noSpace);
  deepEqual(cluster.decisions(2), { alarmCheck: 1, alarm: 1 });
});

for (const [supported, reported] of [
  [
    ['pressure', 'room'],
    ['low', 'full'],
  ],
  [[], []],
] as const)
  test(`a small minority stops nobody, and tells members with the features [${supported}] only [${reported}]`, () => {
    const cluster = new Cluster([3]);
    cluster.member(3).assembled.peers.supports = (_, feature) => supported.some((each) => each === feature);
    for (let n = 0; n < 300; n++) equal(cluster.put(1 + (n % 3), keyOf(n)), '');
    equal(cluster.hasAlarm, false);
    equal(cluster.member(3).assembled.counters.server.memoryPressure, 3);
    deepEqual(
      [...cluster.reports].filter((report) => report.startsWith('1:')),
      reported.map((report) => `1:${report}`),
    );
  });

test('a learner that is full tells nobody', () => {
  const cluster = new Cluster([], 1);
  const change = { context: backgroundContext, changed() {}, failed: (error: string) => ok(false, error) };
  const id = 2n as MemberId;
  const added = { id, name: '', peerUrls: ['http://2'], clientUrls: [], isLearner: true };
  cluster.member(1).assembled.reconfiguration.add(added, change);
  cluster.wait(300);
  const learner = cluster.join(id);
  learner.activeSince.set(cluster.member(1).id, 0);
  Object.assign(learner.assembled.resources.budget, { stateBytes: 400_000 });
  for (let n = 0; n < 300; n++) equal(cluster.put(1, keyOf(n)), '');
  deepEqual([cluster.hasAlarm, learner.assembled.counters.server.memoryPressure, cluster.reports.size], [false, 3, 0]);
});

test('a low member that is cut off holds nobody up', () => {
  const cluster = new Cluster([2, 3]);
  cluster.fill();
  cluster.isolate(3);
  cluster.wait(6000);
  equal(cluster.put(1, 'new'), '');
});

test('the estimated quota is near when growth is refused, and far before', () => {
  const cluster = new Cluster([1], 1);
  const { resources, store } = cluster.member(1).assembled;
  const share = () => store.values.sizeBytes() / resources.estimatedQuotaBytes;
  const shares: number[] = [];
  for (let n = 0; cluster.put(1, keyOf(n)) === ''; n++, cluster.wait(100)) shares.push(share());
  ok((shares[0] ?? 1) < 0.5 && (shares.at(-2) ?? 0) > 0.95, `${shares}`);
  equal(share(), 1);
});

test('a refusal does not tell a user without permission whether a key exists', () => {
  const cluster = new Cluster([2, 3]);
  cluster.enableAuth('ada');
  cluster.fill(cluster.login(1, 'root'));
  const token = cluster.login(1, 'ada');
  for (const key of ['new', keyOf(0)]) equal(cluster.put(1, key, token), errors.permissionDenied.text);
});

test('a full disk stops the cluster only while no quorum has room', () => {
  const cluster = new Cluster();
  cluster.setDisk(3, 'exhausted', 0);
  for (const number of all) equal(cluster.put(number, `a${number}`), '');
  cluster.setDisk(3, 'low');
  cluster.setDisk(2, 'low');
  for (const number of all) deepEqual([cluster.put(number, 'b'), cluster.put(number, 'a1')], [noSpace, '']);
  cluster.setDisk(2, 'ample');
  for (const number of all) equal(cluster.put(number, `b${number}`), '');
  cluster.setDisk(2, 'atMargin');
  deepEqual([cluster.put(2, 'a1'), cluster.hasAlarm], ['', false]);
  cluster.setDisk(3, 'atMargin');
  deepEqual([cluster.hasAlarm, cluster.put(1, 'a1')], [true, noSpace]);
  cluster.setDisk(2, 'ample');
  deepEqual([cluster.hasAlarm, cluster.put(3, 'c')], [false, '']);
});

test('a voter uses its margin while one that had room is away, and keeps its reserve', () => {
  for (const needed of all) {
    const cluster = new Cluster();
    const away = needed === 2 ? 3 : 2;
    cluster.setDisk(needed, 'atMargin', 3000);
    cluster.stop(away);
    cluster.wait(30_000);
    deepEqual([cluster.put(needed, 'a'), cluster.hasAlarm], ['', false]);
    cluster.setDisk(needed, 'exhausted');
    deepEqual([cluster.put(needed, 'a'), cluster.hasAlarm], [noSpace, true]);
    cluster.start(away);
    cluster.wait(2500);
    deepEqual([cluster.hasAlarm, cluster.put(needed, 'b')], [false, '']);
  }
});

test('a voter uses its margin after a restart that made it forget the absent one', () => {
  const cluster = new Cluster();
  cluster.stop(2);
  cluster.stop(3);
  cluster.start(3);
  cluster.member(3).activeSince.delete(cluster.member(2).id);
  cluster.setDisk(3, 'atMargin', 15_000);
  deepEqual([cluster.put(3, 'a'), cluster.hasAlarm], ['', false]);
});

test('one of two voters uses its margin, and a single voter keeps it', () => {
  for (const size of [1, 2]) {
    const cluster = new Cluster([], size);
    cluster.setDisk(1, 'atMargin');
    equal(cluster.put(1, 'a'), size === 1 ? noSpace : '');
  }
});

test('a voter keeps its margin if the absent one or the third was low', () => {
  for (const low of [1, 2]) {
    const cluster = new Cluster();
    cluster.wait(3000);
    cluster.setDisk(low, 'low');
    cluster.stop(2);
    cluster.wait(15_000);
    cluster.setDisk(3, 'atMargin');
    deepEqual([cluster.put(3, 'a'), cluster.hasAlarm], [noSpace, true]);
  }
});

test('a voter keeps its margin if the absent one was low until just before, and its alarm ends when another returns', () => {
  const cluster = new Cluster();
  cluster.setDisk(2, 'low');
  cluster.member(3).activeSince.set(cluster.member(2).id, cluster.nowMs);
  cluster.setDisk(2, 'ample', 0);
  cluster.setDisk(3, 'atMargin');
  cluster.stop(2);
  cluster.wait(5000);
  deepEqual([cluster.put(3, 'a'), cluster.hasAlarm], ['', false], 'a restart of the other stops nobody');
  cluster.wait(6000);
  deepEqual([cluster.put(3, 'a'), cluster.hasAlarm], [noSpace, true]);
  cluster.start(2);
  cluster.wait(2500);
  deepEqual([cluster.hasAlarm, cluster.put(3, 'b')], [false, '']);
});

test('a voter that has left with a full disk is not counted on, whoever restarts', () => {
  const cluster = new Cluster();
  const hasAlarmThroughout = (ms: number) => {
    for (let i = 0; i < ms; i += 300) ok(cluster.hasAlarm, `after ${i} ms`);
    deepEqual([cluster.put(1, 'a'), cluster.put(3, 'a')], [noSpace, noSpace]);
    equal(cluster.request(3, KV.method.deleteRange, { key: utf8('a') }).error, '');
  };
  cluster.setDisk(2, 'waiting');
  cluster.stop(2);
  cluster.untilLeader();
  cluster.setDisk(3, 'atMargin', 500);
  hasAlarmThroughout(12_000);
  for (const number of [3, 1]) {
    cluster.stop(number);
    cluster.start(number);
    cluster.member(number).activeSince.delete(cluster.member(2).id);
    cluster.wait(3000);
    hasAlarmThroughout(12_000);
  }
  cluster.start(2);
  hasAlarmThroughout(4000);
});

test('a voter that is connected but takes no entries does not end the alarm', () => {
  const cluster = new Cluster();
  const leader = Number(cluster.untilLeader().id);
  const [away = 0, needed = 0] = all.filter((number) => number !== leader);
  const hasAlarm = () => cluster.member(leader).assembled.alarms.noSpace;
  cluster.setDisk(away, 'waiting');
  cluster.stop(away);
  cluster.member(leader).assembled.loop.unreachable(cluster.member(away).id);
  cluster.setDisk(needed, 'atMargin');
  cluster.setDisk(away, 'ample', 0);
  cluster.lose = ({ type, to }) => type === messageType.app && to === cluster.member(away).id;
  cluster.start(away);
  cluster.wait(10_000);
  ok(hasAlarm());
  cluster.lose = () => false;
  cluster.wait(1000);
  ok(!hasAlarm());
});

test('a full member that is cut off from one other raises no alarm', () => {
  const cluster = new Cluster();
  const leader = Number(cluster.untilLeader().id);
  const [full = 0, other = 0] = all.filter((number) => number !== leader);
  cluster.member(full).activeSince.delete(cluster.member(other).id);
  cluster.setDisk(full, 'exhausted', 15_000);
  equal(cluster.member(leader).assembled.alarms.list(AlarmType.NONE).length, 0);
  equal(cluster.put(leader, 'a'), '');
});

test('no removal makes the quorum depend on a full member, unless it does already', () => {
  const cluster = new Cluster();
  const remove = (number: number) => {
    const outcomes: string[] = [];
    const waiter = {
      context: backgroundContext,
      changed: () => outcomes.push('removed'),
      failed: (error: string) => outcomes.push(error),
    };
    cluster.member(1).assembled.reconfiguration.remove(cluster.member(number).id, waiter);
    cluster.wait(500);
    return outcomes.join();
  };
  cluster.setDisk(3, 'atMargin', 6000);
  equal(remove(2), 'unhealthy');
  cluster.setDisk(2, 'atMargin');
  equal(remove(2), 'removed');
});

test('under a leader of etcd, the full member raises and ends its own alarm', () => {
  const cluster = new Cluster([], 2);
  cluster.hasFeatures = false;
  const leader = cluster.untilLeader();
  leader.assembled.resources.checkAlarm = () => {};
  const full = leader.id === 1n ? 2 : 1;
  cluster.setDisk(full, 'exhausted');
  ok(cluster.hasAlarm);
  cluster.setDisk(full, 'low');
  equal(cluster.hasAlarm, false);
});

test('the alarm for a disk ends after a restart of all members, and one of another cause stays', () => {
  const cluster = new Cluster();
  for (const number of all) cluster.setDisk(number, 'atMargin');
  const { alarms } = cluster.member(1).assembled;
  const [raised, ...others] = alarms.list(AlarmType.NOSPACE);
  ok(raised !== undefined && others.length === 0);
  const manual = { memberID: 99n, alarm: AlarmType.NOSPACE, action: AlarmRequest_AlarmAction.ACTIVATE };
  cluster.request(1, Maintenance.method.alarm, manual);
  cluster.wait(500);
  for (const number of all) cluster.stop(number);
  for (const number of all) cluster.setDisk(number, 'ample', 0);
  for (const number of all) cluster.start(number);
  cluster.wait(6000);
  deepEqual(cluster.member(1).assembled.alarms.list(AlarmType.NONE), [{ memberId: 99n, alarm: AlarmType.NOSPACE }]);
});

test('an alarm that is disarmed too early returns with the next write, and not before', () => {
  const cluster = new Cluster([], 1);
  cluster.setDisk(1, 'atMargin');
  const disarm = { memberID: 1n, alarm: AlarmType.NOSPACE, action: AlarmRequest_AlarmAction.DEACTIVATE };
  cluster.request(1, Maintenance.method.alarm, disarm);
  deepEqual([cluster.hasAlarm, cluster.put(1, 'new'), cluster.hasAlarm], [false, noSpace, true]);
});

test('an alarm for a disk stays if it is raised again for another cause', () => {
  const cluster = new Cluster([], 1);
  cluster.setDisk(1, 'atMargin');
  const manual = { memberID: 1n, alarm: AlarmType.NOSPACE, action: AlarmRequest_AlarmAction.ACTIVATE };
  cluster.request(1, Maintenance.method.alarm, manual);
  cluster.setDisk(1, 'ample');
  ok(cluster.hasAlarm);
});

test("the quota's alarm stays, whichever request has raised it", () => {
  const cluster = new MemoryServers(1, { quotaBytes: 1 });
  equal(cluster.request(1, Lease.method.leaseGrant, { TTL: 5n }).error, noSpace);
  cluster.pass(5000);
  ok(cluster.member(1).assembled.alarms.noSpace);
});

test('a leader raises no alarm while most voters wait for space, because it would arrive when they have room', () => {
  const cluster = new Cluster();
  const leader = cluster.untilLeader();
  const { committed } = leader.localMember;
  for (const number of all) if (cluster.member(number) !== leader) cluster.setDisk(number, 'waiting', 0);
  cluster.wait(3000);
  equal(leader.localMember.committed, committed);
});

test('a follower whose value store is stuck takes a bounded number of entries, and catches up afterwards', () => {
  const cluster = new MemoryServers(3, { bufferScale: 1 / 64 });
  const leader = all.find((number) => cluster.member(number).localMember.isLeader) ?? 0;
  const { store, storage } = cluster.member((leader % 3) + 1).assembled;
  const { commit } = store.values;
  const stuck: (() => void)[] = [];
  store.values.commit = (done) => stuck.push(done);
  const value = new Uint8Array(200_000);
  for (let n = 0; n < 120; n++) equal(cluster.request(leader, KV.method.put, { key: utf8('k'), value }).error, '');
  ok(storage.dataBytes < 15e6, `${storage.dataBytes}`);
  store.values.commit = commit;
  for (const done of stuck) store.values.commit(done);
  cluster.until(() => store.revision === 121, 'the follower');
});

test('a put that keeps its value needs disk space for that value', () => {
  const cluster = new MemoryServers(1);
  const key = utf8('k');
  cluster.request(1, KV.method.put, { key, value: new Uint8Array(10_000) });
  const space = { headroom: 9, admits: (bytes: number) => bytes < 1000 };
  Object.assign(cluster.member(1).assembled.store.values, { space });
  const value = { key, ignoreValue: true };
  equal(cluster.request(1, KV.method.put, value).error, noSpace);
  equal(cluster.request(1, KV.method.txn, { success: [{ request: { case: 'requestPut', value } }] }).error, noSpace);
  equal(cluster.request(1, KV.method.put, { key }).error, '');
});
