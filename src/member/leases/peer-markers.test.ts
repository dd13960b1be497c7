// Proves: members that have never published stop no v2 write, and a member that runs etcd does, but only on proof.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { checkWritable, memberMarker } from '../../v2/marker-leases.js';
import { backgroundContext } from '../ports/member-api.js';

const id = 4n as MemberId;
const ignored = { context: backgroundContext, changed() {}, failed() {} };

function startCluster(servesV2 = true) {
  const cluster = new MemoryCluster(3, { servesV2, strictReconfigCheck: false, clientUrls: ['http://client'] });
  const leader = cluster.untilLeader();
  cluster.pass(1000);
  const add = (name: string) =>
    cluster.leader?.assembled.reconfiguration.add(
      { id, peerUrls: ['http://4'], isLearner: true, name, clientUrls: [] },
      ignored,
    );
  /** Connects a member that announces no features, and answers the request of its peers with this status. */
  const connect = (peer: MemberId, status: number | undefined) => {
    cluster.hasFeatures = false;
    for (const member of cluster.members) member.activeSince.set(peer, cluster.nowMs);
    cluster.handlePeer = (_, __, onResponse) =>
      onResponse(status === undefined ? undefined : { status, body: noBytes });
  };
  return { cluster, leader, add, connect, writeError: () => checkWritable(leader.assembled) };
}

test('a founder that has never started stops no write, until it turns out to be etcd', () => {
  const { cluster, add, connect, writeError } = startCluster();
  add('founder');
  cluster.pass(300);
  equal(writeError(), undefined);
  cluster.lose = ({ to }) => to === id;
  cluster.join(id);
  connect(id, 404);
  cluster.pass(300);
  for (let i = 0; i < 30; i++) {
    equal(writeError(), 'etcdserver: not all members keep the v2 store: 4');
    cluster.pass(100);
  }
});

test('writes go on while a member without --enable-v2 joins', () => {
  const { cluster, leader, add, writeError } = startCluster();
  add('');
  cluster.until(() => leader.assembled.members.member(id) !== undefined, 'the addition');
  cluster.pass(20);
  const joining = cluster.join(id, { servesV2: false });
  joining.diskMs = 100;
  cluster.until(() => {
    equal(writeError(), undefined);
    return joining.assembled.background.publication.done;
  }, 'its publication');
});

test('a member that has published loses its marker only by answering as etcd, and does not get it back in silence', () => {
  for (const status of [undefined, 200, 503, 404]) {
    const { cluster, leader, connect } = startCluster();
    const removed = cluster.members.find((member) => member !== leader) as TestMember;
    cluster.isolate(Number(removed.id));
    cluster.cut.delete(`${leader.id}>${removed.id}`);
    connect(removed.id, status);
    cluster.pass(500);
    for (const member of cluster.members) member.activeSince.clear();
    cluster.pass(2000);
    equal(leader.assembled.leases.has(memberMarker(removed.id)), status !== 404, `${status}`);
  }
});

test('a member that replays the log grants nothing for what it sees there', () => {
  const { cluster, add, connect } = startCluster();
  // The log begins with this member.
  const [removed, leader] = [cluster.member(1), cluster.member(2)];
  cluster.leader?.assembled.loop.transferLeader(leader.id);
  cluster.until(() => cluster.leader === leader, 'another leader');
  cluster.isolate(Number(removed.id));
  cluster.cut.delete(`${leader.id}>${removed.id}`);
  connect(removed.id, 404);
  cluster.pass(500);
  ok(!leader.assembled.leases.has(memberMarker(removed.id)));
  for (const member of cluster.members) member.activeSince.clear();
  const joining = cluster.join(id);
  add('');
  cluster.until(() => joining.assembled.background.publication.done, 'its publication');
  cluster.pass(500);
  deepEqual(
    [id, removed.id].map((each) => leader.assembled.leases.has(memberMarker(each))),
    [true, false],
  );
});

test('without v2, no marker is granted', () => {
  const { cluster, leader, add } = startCluster(false);
  add('');
  cluster.pass(1000);
  deepEqual([leader.assembled.members.list().length, leader.assembled.leases.size], [4, 0]);
});
