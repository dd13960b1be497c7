// Proves: a read replica notices a lost leader as a follower does, and costs the voters neither messages, log nor writes.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../../base/ids.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { MemberProbe } from '../../server/member-probe.js';
import { checkWritable } from '../../v2/marker-leases.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import { backgroundContext } from '../ports/member-api.js';

const id = 4n as MemberId;
const ignored = { context: backgroundContext, changed() {}, failed() {} };

function withLearner(own: Partial<MemberOptions>, all: Partial<MemberOptions> = {}) {
  const cluster = new MemoryCluster(3, { strictReconfigCheck: false, ...all });
  const leader = cluster.untilLeader();
  cluster.settle();
  const learner = cluster.join(id, own);
  leader.assembled.reconfiguration.add(
    { id, peerUrls: ['http://4'], isLearner: true, name: '', clientUrls: [] },
    ignored,
  );
  const published = () => cluster.until(() => learner.assembled.background.publication.done, 'a published learner');
  return { cluster, leader, learner, published };
}

test('only a replica is ready, and drops a silent leader within an election timeout', () => {
  for (const readReplica of [true, false]) {
    const { cluster, leader, learner, published } = withLearner({ readReplica });
    published();
    equal(new MemberProbe(learner.assembled).isLearner(), !readReplica);
    cluster.isolate(4);
    cluster.pass(1100);
    equal(learner.localMember.leader, readReplica ? noMember : leader.id);
    leader.put('key', 'n');
    cluster.heal();
    cluster.pass(200);
    const read = learner.read('key');
    cluster.pass(500);
    deepEqual(read, ['n']);
  }
});

test('a replica does not take up a learner that was refused before the limit was raised', () => {
  const { cluster, leader, published } = withLearner({});
  published();
  const learnerOf = (n: bigint) => ({
    id: n as MemberId,
    peerUrls: [`http://${n}`],
    isLearner: true,
    name: '',
    clientUrls: [],
  });
  leader.assembled.reconfiguration.add(learnerOf(9n), ignored);
  cluster.pass(2000);
  for (const member of cluster.members) {
    member.crash();
    member.options = { ...member.options, learnersMax: 6 };
    member.restart();
  }
  cluster.untilLeader();
  cluster.settle();
  const replica = cluster.join(5n as MemberId, { learnersMax: 6, readReplica: true });
  cluster.leader?.assembled.reconfiguration.add(learnerOf(5n), ignored);
  cluster.until(() => replica.assembled.background.publication.done, 'a published replica');
  deepEqual(
    replica.assembled.members.list().map((each) => each.id),
    [1n, 2n, 3n, 4n, 5n],
  );
});

test('a read sends no heartbeat to a learner', () => {
  const { cluster, leader, published } = withLearner({ readReplica: true });
  published();
  const heartbeats = new Map<MemberId, number>();
  cluster.lose = ({ type, to }) => {
    if (type === messageType.heartbeat) heartbeats.set(to, (heartbeats.get(to) ?? 0) + 1);
    return false;
  };
  for (let turn = 0; turn < 100; turn++) {
    leader.read('key');
    cluster.turn();
  }
  equal(heartbeats.get(id), 10);
  ok([...heartbeats.values()].filter((count) => count > 25).length === 2, `${[...heartbeats.values()]}`);
});

test('the leader waits for a learner that lags, but not for a replica', () => {
  for (const readReplica of [true, false]) {
    const { cluster, leader, learner, published } = withLearner({ readReplica });
    published();
    learner.isStalled = true;
    leader.put('key');
    cluster.pass(500);
    equal(leader.assembled.loop.neededAfter('followers') < leader.localMember.committed, !readReplica);
  }
});

test('the leader keeps its log for an absent replica, but only for a while', () => {
  const { cluster, leader, learner, published } = withLearner({ readReplica: true });
  const { loop } = leader.assembled;
  published();
  cluster.settle();
  cluster.isolate(4);
  leader.put('key');
  cluster.pass(3000);
  loop.unreachable(id);
  equal(loop.neededAfter('replicas'), learner.localMember.committed);
  cluster.nowMs += 15 * 60_000;
  equal(loop.neededAfter('replicas'), Number.POSITIVE_INFINITY);
});

test('a replica that exceeds its quota raises no alarm', () => {
  for (const readReplica of [true, false]) {
    const { cluster, leader, published } = withLearner({ readReplica, quotaBytes: 1 });
    published();
    leader.put('key');
    cluster.settle();
    equal(leader.assembled.alarms.noSpace, !readReplica);
  }
});

test('v2 writes go on while a new replica catches up', () => {
  const { cluster, leader, learner } = withLearner({ readReplica: true, servesV2: false }, { servesV2: true });
  learner.diskMs = 300;
  cluster.until(() => {
    equal(checkWritable(leader.assembled), undefined);
    return learner.assembled.background.publication.done;
  }, 'a published replica');
});

test('a promoted replica is a voter like any other', () => {
  const { cluster, leader, learner, published } = withLearner({ readReplica: true });
  published();
  leader.assembled.reconfiguration.promote(id, undefined, ignored);
  cluster.settle();
  equal(learner.assembled.events.isReadReplica, false);
  leader.assembled.loop.transferLeader(id);
  cluster.until(() => cluster.leader === learner, 'a transfer');
});
