// Proves, in a simulated cluster: while one member is low on memory, or a quorum lacks disk space, all members refuse
// growth before they propose it. Updates pass, the state ends by itself, and NOSPACE comes only beyond the reserve.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, utf8 } from '../../base/bytes.js';
import { Auth, KV, Lease } from '../../gen/etcdserverpb/rpc_pb.js';
import { pressureRoute } from '../../http/pressure.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { errors } from '../../wire/errors.js';

const noSpace = errors.noSpace.text;
const all = [1, 2, 3];
const keyOf = (n: number) => `pods/${n}`.padEnd(2000, '.');

/** The third member has memory for about 100 keys. */
class Cluster extends MemoryServers {
  reports = 0;

  constructor() {
    super(3);
    for (const { activeSince } of this.members) for (const { id } of this.members) activeSince.set(id, 0);
    Object.assign(this.member(3).parts.resources.budget, { stateBytes: 400_000 });
    this.answer = ({ parts }, request, answered) => {
      const [prefix, handler] = pressureRoute(parts.member.clusterId, parts.resources);
      if (!request.path.startsWith(prefix)) return answered(undefined);
      this.reports++;
      handler({ ...request, query: '', host: '', secure: false }, ({ status }) => answered({ status, body: noBytes }));
    };
  }

  wait(ms: number): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; ) this.turn();
  }

  put(number: number, key: string, token?: string): string | undefined {
    return this.request(number, KV.method.put, { key: utf8(key) }, token).refusal;
  }

  /** Writes through the first member until it refuses. */
  fill(token?: string): void {
    for (let n = 0; this.put(1, keyOf(n), token) === ''; n++) {
      ok(n < 1000, 'nothing was refused');
      this.wait(100);
    }
    this.wait(200);
  }

  setDiskHeadroom(number: number, headroom: number): void {
    Object.assign(this.member(number).parts.store.values, { space: { headroom, admits: () => true } });
    this.wait(1500);
  }

  get hasAlarm(): boolean {
    this.wait(300);
    return this.member(1).parts.alarms.noSpace;
  }
}

test('one member that is low on memory makes all refuse growth, until Kubernetes has shrunk its data', () => {
  const cluster = new Cluster();
  cluster.fill();
  cluster.wait(8000);
  const { replica } = cluster.member(1);
  const { committed } = replica;
  const creation = { request: { case: 'requestPut', value: { key: utf8('new') } } } as const;
  const nested = { request: { case: 'requestTxn' as const, value: { failure: [creation] } } };
  for (const number of all) {
    equal(cluster.put(number, 'new'), noSpace);
    equal(cluster.request(number, KV.method.txn, { success: [nested] }).refusal, noSpace);
    equal(cluster.request(number, Lease.method.leaseGrant, { TTL: 60n }).refusal, noSpace);
    equal(cluster.request(number, Auth.method.roleAdd, { name: 'r' }).refusal, noSpace);
  }
  equal(cluster.hasAlarm, false);
  equal(replica.committed, committed);
  for (const number of all) equal(cluster.put(number, keyOf(number)), '');
  equal(cluster.request(2, KV.method.deleteRange, { key: utf8('pods/'), rangeEnd: utf8('pods0') }).refusal, '');
  const update = { request: { case: 'requestPut', value: { key: utf8(keyOf(1)) } } } as const;
  const guard = { key: utf8(keyOf(1)), target: 2, targetUnion: { case: 'modRevision', value: 3n } } as const;
  equal(cluster.request(2, KV.method.txn, { compare: [guard], success: [update] }).answers[0]?.succeeded, false);
  equal(cluster.request(2, Lease.method.leaseGrant, { TTL: 15n }).refusal, '');
  equal(cluster.put(1, 'compact_rev_key'), '');
  equal(cluster.request(1, KV.method.compact, { revision: BigInt(replica.revision) }).refusal, '');
  cluster.wait(300);
  for (const { parts } of cluster.members)
    while (!parts.store.compactor.idle) parts.store.compactor.step(cluster.nowMs);
  cluster.wait(300);
  for (const number of all) equal(cluster.put(number, `new${number}`), '');
  equal(cluster.hasAlarm, false);
});

test('updates that use up the reserve raise NOSPACE, and all members have applied the same', () => {
  const cluster = new Cluster();
  cluster.fill();
  for (let n = 0; cluster.put(1, keyOf(0)) === ''; n++) ok(n < 5000, 'nothing was refused');
  ok(cluster.hasAlarm);
  equal(new Set(cluster.members.map(({ replica }) => replica.revision)).size, 1);
});

test('a low member that is cut off holds nobody up', () => {
  const cluster = new Cluster();
  cluster.fill();
  const low = cluster.member(3).id;
  for (const { id } of cluster.members) cluster.cut.add(`${low}>${id}`).add(`${id}>${low}`);
  cluster.wait(6000);
  equal(cluster.put(1, 'new'), '');
});

test('members that have not announced the route get no reports, and NOSPACE stops them', () => {
  const cluster = new Cluster();
  cluster.member(3).parts.peers.supports = () => false;
  cluster.fill();
  deepEqual([cluster.hasAlarm, cluster.reports], [true, 0]);
});

test('a refusal does not tell a user without permission whether a key exists', () => {
  const cluster = new Cluster();
  cluster.enableAuth('ada');
  cluster.fill(cluster.login(1, 'root'));
  const token = cluster.login(1, 'ada');
  for (const key of ['new', keyOf(0)]) equal(cluster.put(1, key, token), errors.permissionDenied.text);
});

test('a full disk stops the cluster only if no quorum has room', () => {
  const cluster = new Cluster();
  cluster.setDiskHeadroom(3, 0);
  for (const number of all) equal(cluster.put(number, `a${number}`), '');
  cluster.setDiskHeadroom(3, 0.5);
  cluster.setDiskHeadroom(2, 0.5);
  for (const number of all) deepEqual([cluster.put(number, 'b'), cluster.put(number, 'a1')], [noSpace, '']);
  cluster.setDiskHeadroom(2, 9);
  for (const number of all) equal(cluster.put(number, `b${number}`), '');
  equal(cluster.hasAlarm, false);
  cluster.setDiskHeadroom(2, 0);
  deepEqual([cluster.put(2, 'a1'), cluster.hasAlarm], [noSpace, true]);
});

test('a follower whose value store is stuck takes a bounded number of entries, and catches up afterwards', () => {
  const cluster = new MemoryServers(3, { bufferScale: 1 / 64 });
  const leader = all.find((number) => cluster.member(number).replica.isLeader) ?? 0;
  const { store, storage } = cluster.member((leader % 3) + 1).parts;
  const { commit } = store.values;
  const stuck: (() => void)[] = [];
  store.values.commit = (done) => stuck.push(done);
  const value = new Uint8Array(200_000);
  for (let n = 0; n < 120; n++) equal(cluster.request(leader, KV.method.put, { key: utf8('k'), value }).refusal, '');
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
  Object.assign(cluster.member(1).parts.store.values, { space });
  const value = { key, ignoreValue: true };
  equal(cluster.request(1, KV.method.put, value).refusal, noSpace);
  equal(cluster.request(1, KV.method.txn, { success: [{ request: { case: 'requestPut', value } }] }).refusal, noSpace);
  equal(cluster.request(1, KV.method.put, { key }).refusal, '');
});
