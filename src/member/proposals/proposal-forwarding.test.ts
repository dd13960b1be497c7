// Proves: a change of leader costs the other members' clients no request, and no write is applied twice.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { messageType } from '../../wire/raftpb/types.js';

function started(options = {}) {
  const cluster = new MemoryCluster(3, options);
  const leader = cluster.untilLeader();
  cluster.settle();
  const followers = cluster.members.filter((member) => member !== leader) as [TestMember, TestMember];
  for (const { id } of followers) leader.activeSince.set(id, 0);
  return { cluster, leader, followers };
}

/** Each member writes and reads in every turn. `fault` begins after a few of them. */
function assertNoneLost(cluster: MemoryCluster, members: readonly TestMember[], fault: () => void): void {
  const [puts, reads]: [string[][], string[][]] = [[], []];
  for (let turn = 0; turn < 300; turn++) {
    if (turn === 10) fault();
    for (const member of members) {
      puts.push(member.put('k'));
      reads.push(member.read('none'));
    }
    cluster.turn();
  }
  cluster.pass(500);
  equal(puts.filter((results) => results.join() !== 'put').length, 0);
  equal(reads.filter((results) => results[0] !== '').length, 0);
  for (const { localMember } of members) equal(localMember.revision, 1 + puts.length);
}

for (const hasFeatures of [true, false]) {
  const kind = hasFeatures ? 'bound' : "etcd's";
  test(`${kind} proposals outlive a clean stop of the leader`, () => {
    const { cluster, leader, followers } = started();
    cluster.hasFeatures = hasFeatures;
    assertNoneLost(cluster, followers, () => leader.assembled.transfer.beforeStop(() => leader.crash()));
    equal(leader.isUp, false);
  });

  test(`${kind} proposals outlive a transfer that fails`, () => {
    const { cluster, leader, followers } = started();
    cluster.hasFeatures = hasFeatures;
    cluster.lose = ({ type }) => type === messageType.timeoutNow;
    assertNoneLost(cluster, cluster.members, () => leader.assembled.loop.transferLeader(followers[0].id));
    equal(cluster.leader?.id, leader.id);
  });
}

test('a stopping leader tries the next voter if the first does not take over', () => {
  const { cluster, leader, followers } = started();
  cluster.lose = ({ type, to }) => type === messageType.timeoutNow && to === followers[0].id;
  assertNoneLost(cluster, followers, () => leader.assembled.transfer.beforeStop(() => leader.crash()));
  equal(cluster.leader?.id, followers[1].id);
});

test('proposals outlive a crash of the leader', () => {
  const { cluster, leader, followers } = started();
  assertNoneLost(cluster, followers, () => leader.crash());
});

test('a repeated proposal is not overtaken by a later one', () => {
  const { cluster, leader, followers } = started();
  leader.crash();
  followers[0].put('k', '1');
  cluster.until(() => followers[0].localMember.leader !== leader.id, 'an election');
  followers[0].put('k', '2');
  cluster.pass(2000);
  deepEqual([followers[0].get('k'), followers[0].localMember.revision], ['2', 3]);
});

test('a proposal that a snapshot may contain is not repeated', () => {
  const { cluster, leader, followers } = started({ snapshotCount: 5, catchUpEntries: 1 });
  const [lagging, other] = followers;
  cluster.cut.add(`${leader.id}>${lagging.id}`).add(`${other.id}>${lagging.id}`);
  const results = lagging.put('once');
  cluster.pass(100);
  leader.assembled.loop.transferLeader(other.id);
  for (let i = 0; i < 30; i++) {
    other.put('k');
    cluster.pass(100);
  }
  cluster.heal();
  cluster.pass(7000);
  ok(lagging.received.size > 0);
  ok(results[0]?.startsWith('timeout'));
  equal(other.localMember.revision, 32);
});

test('no write is applied twice, whichever messages are late or lost while leaders change', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const { cluster } = started({ snapshotCount: 1e6 });
    const late: Parameters<typeof cluster.lose>[0][] = [];
    cluster.lose = (message) => random.oneIn(8) && late.push(message) > 0;
    const some = () => cluster.member(1 + random.below(3));
    for (let turn = 0; turn < 500; turn++) {
      some().put(`k${turn}`);
      if (random.oneIn(20)) cluster.leader?.assembled.loop.transferLeader(some().id);
      if (random.oneIn(40)) cluster.hasFeatures = !cluster.hasFeatures;
      if (random.oneIn(30)) for (const message of late.splice(0)) cluster.send(message.to, message);
      cluster.turn();
    }
    cluster.lose = () => false;
    cluster.pass(4000);
    const written = Array.from({ length: 500 }, (_, i) => cluster.member(1).get(`k${i}`)).filter(Boolean).length;
    ok(written > 100 && cluster.member(1).localMember.term > 2, `seed ${seed}`);
    equal(cluster.member(1).localMember.revision, 1 + written, `seed ${seed}`);
  }
});

test('a proposal whose client has gone is not repeated', () => {
  const { cluster, leader, followers } = started();
  leader.crash();
  const canceledMs = cluster.nowMs + 100;
  followers[0].put('k', '1', () => cluster.nowMs > canceledMs);
  cluster.pass(4000);
  equal(cluster.leader?.localMember.revision, 1);
});
