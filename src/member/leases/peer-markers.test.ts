// Proves: members that have never published stop no v2 write, and a member that runs etcd does, but only on proof.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { memberMarker, writeRefusal } from '../../v2/marker-leases.js';
import { backgroundContext } from '../ports/member-api.js';

const id = 4n as MemberId;
const ignored = { context: backgroundContext, changed() {}, failed() {} };

function cluster(servesV2 = true) {
  const few = new MemoryCluster(3, { servesV2, strictReconfigCheck: false, clientUrls: ['http://client'] });
  const leader = few.untilLed();
  few.pass(1000);
  const add = (name: string) =>
    few.leader?.parts.reconfiguration.add(
      { id, peerUrls: ['http://4'], isLearner: true, name, clientUrls: [] },
      ignored,
    );
  /** Connects a member that announces no features, and answers the request of its peers with this status. */
  const connect = (peer: MemberId, status: number | undefined) => {
    few.hasFeatures = false;
    for (const member of few.members) member.activeSince.set(peer, few.nowMs);
    few.answer = (_, __, answered) => answered(status === undefined ? undefined : { status, body: noBytes });
  };
  return { few, leader, add, connect, refusal: () => writeRefusal(leader.parts) };
}

test('a founder that has never started stops no write, until it turns out to be etcd', () => {
  const { few, add, connect, refusal } = cluster();
  add('founder');
  few.pass(300);
  equal(refusal(), undefined);
  few.lose = ({ to }) => to === id;
  few.join(id);
  connect(id, 404);
  few.pass(300);
  for (let i = 0; i < 30; i++) {
    equal(refusal(), 'etcdserver: not all members keep the v2 store: 4');
    few.pass(100);
  }
});

test('writes go on while a member without --enable-v2 joins', () => {
  const { few, leader, add, refusal } = cluster();
  add('');
  few.until(() => leader.parts.members.member(id) !== undefined, 'the addition');
  few.pass(20);
  const joining = few.join(id, { servesV2: false });
  joining.diskMs = 100;
  few.until(() => {
    equal(refusal(), undefined);
    return joining.parts.background.publication.done;
  }, 'its publication');
});

test('a member that has published loses its marker only by answering as etcd, and does not get it back in silence', () => {
  for (const status of [undefined, 200, 503, 404]) {
    const { few, leader, connect } = cluster();
    const gone = few.members.find((member) => member !== leader) as TestMember;
    few.isolate(Number(gone.id));
    few.cut.delete(`${leader.id}>${gone.id}`);
    connect(gone.id, status);
    few.pass(500);
    for (const member of few.members) member.activeSince.clear();
    few.pass(2000);
    equal(leader.parts.leases.has(memberMarker(gone.id)), status !== 404, `${status}`);
  }
});

test('a member that replays the log grants nothing for what it sees there', () => {
  const { few, add, connect } = cluster();
  // The log begins with this member.
  const [gone, leader] = [few.member(1), few.member(2)];
  few.leader?.parts.loop.transferLeader(leader.id);
  few.until(() => few.leader === leader, 'another leader');
  few.isolate(Number(gone.id));
  few.cut.delete(`${leader.id}>${gone.id}`);
  connect(gone.id, 404);
  few.pass(500);
  ok(!leader.parts.leases.has(memberMarker(gone.id)));
  for (const member of few.members) member.activeSince.clear();
  const joining = few.join(id);
  add('');
  few.until(() => joining.parts.background.publication.done, 'its publication');
  few.pass(500);
  deepEqual(
    [id, gone.id].map((each) => leader.parts.leases.has(memberMarker(each))),
    [true, false],
  );
});

test('without v2, no marker is granted', () => {
  const { few, leader, add } = cluster(false);
  add('');
  few.pass(1000);
  deepEqual([leader.parts.members.list().length, leader.parts.leases.size], [4, 0]);
});
