// Proves: a change of leader costs the other members' clients no request, and no write is applied twice.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { messageType } from '../../wire/raftpb/types.js';

function started(options = {}) {
  const few = new MemoryCluster(3, options);
  const leader = few.untilLed();
  few.settle();
  const followers = few.members.filter((member) => member !== leader) as [TestMember, TestMember];
  for (const { id } of followers) leader.activeSince.set(id, 0);
  return { few, leader, followers };
}

/** Each member writes and reads in every turn. `fault` begins after a few of them. */
function assertNoneLost(few: MemoryCluster, members: readonly TestMember[], fault: () => void): void {
  const [puts, reads]: [string[][], string[][]] = [[], []];
  for (let turn = 0; turn < 300; turn++) {
    if (turn === 10) fault();
    for (const member of members) {
      puts.push(member.put('k'));
      reads.push(member.read('none'));
    }
    few.turn();
  }
  few.pass(500);
  equal(puts.filter((told) => told.join() !== 'put').length, 0);
  equal(reads.filter((told) => told[0] !== '').length, 0);
  for (const { replica } of members) equal(replica.revision, 1 + puts.length);
}

for (const hasFeatures of [true, false]) {
  const kind = hasFeatures ? 'bound' : "etcd's";
  test(`${kind} proposals outlive a clean stop of the leader`, () => {
    const { few, leader, followers } = started();
    few.hasFeatures = hasFeatures;
    assertNoneLost(few, followers, () => leader.parts.transfer.beforeStop(() => leader.crash()));
    equal(leader.isUp, false);
  });

  test(`${kind} proposals outlive a transfer that fails`, () => {
    const { few, leader, followers } = started();
    few.hasFeatures = hasFeatures;
    few.lose = ({ type }) => type === messageType.timeoutNow;
    assertNoneLost(few, few.members, () => leader.parts.loop.transferLeader(followers[0].id));
    equal(few.leader?.id, leader.id);
  });
}

test('a stopping leader tries the next voter if the first does not take over', () => {
  const { few, leader, followers } = started();
  few.lose = ({ type, to }) => type === messageType.timeoutNow && to === followers[0].id;
  assertNoneLost(few, followers, () => leader.parts.transfer.beforeStop(() => leader.crash()));
  equal(few.leader?.id, followers[1].id);
});

test('proposals outlive a crash of the leader', () => {
  const { few, leader, followers } = started();
  assertNoneLost(few, followers, () => leader.crash());
});

test('a repeated proposal is not overtaken by a later one', () => {
  const { few, leader, followers } = started();
  leader.crash();
  followers[0].put('k', '1');
  few.until(() => followers[0].replica.leader !== leader.id, 'an election');
  followers[0].put('k', '2');
  few.pass(2000);
  deepEqual([followers[0].get('k'), followers[0].replica.revision], ['2', 3]);
});

test('a proposal that a snapshot may contain is not repeated', () => {
  const { few, leader, followers } = started({ snapshotCount: 5, catchUpEntries: 1 });
  const [lagging, other] = followers;
  few.cut.add(`${leader.id}>${lagging.id}`).add(`${other.id}>${lagging.id}`);
  const told = lagging.put('once');
  few.pass(100);
  leader.parts.loop.transferLeader(other.id);
  for (let i = 0; i < 30; i++) {
    other.put('k');
    few.pass(100);
  }
  few.heal();
  few.pass(7000);
  ok(lagging.received.size > 0);
  ok(told[0]?.startsWith('timeout'));
  equal(other.replica.revision, 32);
});

test('no write is applied twice, whichever messages are late or lost while leaders change', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const { few } = started({ snapshotCount: 1e6 });
    const late: Parameters<typeof few.lose>[0][] = [];
    few.lose = (message) => random.oneIn(8) && late.push(message) > 0;
    const some = () => few.member(1 + random.below(3));
    for (let turn = 0; turn < 500; turn++) {
      some().put(`k${turn}`);
      if (random.oneIn(20)) few.leader?.parts.loop.transferLeader(some().id);
      if (random.oneIn(40)) few.hasFeatures = !few.hasFeatures;
      if (random.oneIn(30)) for (const message of late.splice(0)) few.send(message.to, message);
      few.turn();
    }
    few.lose = () => false;
    few.pass(4000);
    const written = Array.from({ length: 500 }, (_, i) => few.member(1).get(`k${i}`)).filter(Boolean).length;
    ok(written > 100 && few.member(1).replica.term > 2, `seed ${seed}`);
    equal(few.member(1).replica.revision, 1 + written, `seed ${seed}`);
  }
});

test('a proposal whose client has gone is not repeated', () => {
  const { few, leader, followers } = started();
  leader.crash();
  const goneMs = few.nowMs + 100;
  followers[0].put('k', '1', () => few.nowMs > goneMs);
  few.pass(4000);
  equal(few.leader?.replica.revision, 1);
});
