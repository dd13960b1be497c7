// Proves: a read replica notices a lost leader as a follower does, and costs the voters neither messages, log nor writes.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../../base/ids.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { MemberProbe } from '../../server/member-probe.js';
import { writeRefusal } from '../../v2/marker-leases.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import { backgroundContext } from '../ports/member-api.js';

const id = 4n as MemberId;
const ignored = { context: backgroundContext, changed() {}, failed() {} };

function withLearner(own: Partial<MemberOptions>, all: Partial<MemberOptions> = {}) {
  const few = new MemoryCluster(3, { strictReconfigCheck: false, ...all });
  const leader = few.untilLed();
  few.settle();
  const learner = few.join(id, own);
  leader.parts.reconfiguration.add({ id, peerUrls: ['http://4'], isLearner: true, name: '', clientUrls: [] }, ignored);
  const published = () => few.until(() => learner.parts.background.publication.done, 'a published learner');
  return { few, leader, learner, published };
}

test('only a replica is ready, and drops a silent leader within an election timeout', () => {
  for (const readReplica of [true, false]) {
    const { few, leader, learner, published } = withLearner({ readReplica });
    published();
    equal(new MemberProbe(learner.parts).isLearner(), !readReplica);
    few.isolate(4);
    few.pass(1100);
    equal(learner.replica.leader, readReplica ? noMember : leader.id);
    leader.put('key', 'n');
    few.heal();
    few.pass(200);
    const read = learner.read('key');
    few.pass(500);
    deepEqual(read, ['n']);
  }
});

test('a replica does not take up a learner that was refused before the limit was raised', () => {
  const { few, leader, published } = withLearner({});
  published();
  const learnerOf = (n: bigint) => ({
    id: n as MemberId,
    peerUrls: [`http://${n}`],
    isLearner: true,
    name: '',
    clientUrls: [],
  });
  leader.parts.reconfiguration.add(learnerOf(9n), ignored);
  few.pass(2000);
  for (const member of few.members) {
    member.crash();
    member.options = { ...member.options, learnersMax: 6 };
    member.restart();
  }
  few.untilLed();
  few.settle();
  const replica = few.join(5n as MemberId, { learnersMax: 6, readReplica: true });
  few.leader?.parts.reconfiguration.add(learnerOf(5n), ignored);
  few.until(() => replica.parts.background.publication.done, 'a published replica');
  deepEqual(
    replica.parts.members.list().map((each) => each.id),
    [1n, 2n, 3n, 4n, 5n],
  );
});

test('a read sends no heartbeat to a learner', () => {
  const { few, leader, published } = withLearner({ readReplica: true });
  published();
  const heartbeats = new Map<MemberId, number>();
  few.lose = ({ type, to }) => {
    if (type === messageType.heartbeat) heartbeats.set(to, (heartbeats.get(to) ?? 0) + 1);
    return false;
  };
  for (let turn = 0; turn < 100; turn++) {
    leader.read('key');
    few.turn();
  }
  equal(heartbeats.get(id), 10);
  ok([...heartbeats.values()].filter((count) => count > 25).length === 2, `${[...heartbeats.values()]}`);
});

test('the leader waits for a learner that lags, but not for a replica', () => {
  for (const readReplica of [true, false]) {
    const { few, leader, learner, published } = withLearner({ readReplica });
    published();
    learner.isStalled = true;
    leader.put('key');
    few.pass(500);
    equal(leader.parts.loop.neededAfter('followers') < leader.replica.committed, !readReplica);
  }
});

test('the leader keeps its log for an absent replica, but only for a while', () => {
  const { few, leader, learner, published } = withLearner({ readReplica: true });
  const { loop } = leader.parts;
  published();
  few.settle();
  few.isolate(4);
  leader.put('key');
  few.pass(3000);
  loop.unreachable(id);
  equal(loop.neededAfter('replicas'), learner.replica.committed);
  few.nowMs += 15 * 60_000;
  equal(loop.neededAfter('replicas'), Number.POSITIVE_INFINITY);
});

test('a replica that exceeds its quota raises no alarm', () => {
  for (const readReplica of [true, false]) {
    const { few, leader, published } = withLearner({ readReplica, quotaBytes: 1 });
    published();
    leader.put('key');
    few.settle();
    equal(leader.parts.alarms.noSpace, !readReplica);
  }
});

test('v2 writes go on while a new replica catches up', () => {
  const { few, leader, learner } = withLearner({ readReplica: true, servesV2: false }, { servesV2: true });
  learner.diskMs = 300;
  few.until(() => {
    equal(writeRefusal(leader.parts), undefined);
    return learner.parts.background.publication.done;
  }, 'a published replica');
});

test('a promoted replica is a voter like any other', () => {
  const { few, leader, learner, published } = withLearner({ readReplica: true });
  published();
  leader.parts.reconfiguration.promote(id, undefined, ignored);
  few.settle();
  equal(learner.parts.events.isReadReplica, false);
  leader.parts.loop.transferLeader(id);
  few.until(() => few.leader === learner, 'a transfer');
});
