// Proves: a leader whose disk stalls hands over within an election timeout, but only to a member that does better.
import { equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';

function started(size = 3) {
  const few = new MemoryCluster(size);
  const leader = few.untilLed();
  few.settle();
  const followers = few.members.filter((member) => member !== leader) as [TestMember, TestMember, ...TestMember[]];
  const write = (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 50) {
      few.leader?.put('k');
      few.pass(50);
    }
  };
  return { few, leader, followers, write, term: leader.replica.term };
}

test('the successor is prompt, and expires leases within a second', () => {
  const { few, leader, followers, write } = started(5);
  followers[0].diskMs = 300;
  leader.isStalled = true;
  write(450);
  equal(few.leader?.id, leader.id);
  write(450);
  ok(followers.slice(1).some(({ parts }) => parts.deadlines.leading));
});

test('one write is enough to notice a stall', () => {
  const { few, leader, followers } = started();
  leader.isStalled = true;
  leader.put('k');
  few.pass(900);
  ok(followers.some(({ replica }) => replica.isLeader));
});

test('slow members take over from one that has stopped altogether', () => {
  const { leader, followers, write } = started();
  for (const follower of followers) follower.diskMs = 200;
  leader.isStalled = true;
  write(3000);
  ok(followers.some(({ replica }) => replica.isLeader));
});

test('the leader stays if the others have no quorum without it', () => {
  const { leader, followers, write, term } = started();
  followers[0].crash();
  leader.isStalled = true;
  write(5000);
  equal(followers[1].replica.term, term);
});

for (const diskMs of [200, 700, 3000])
  test(`the term holds if all disks take ${diskMs} ms`, () => {
    const { few, leader, write, term } = started();
    for (const member of few.members) member.diskMs = member === leader ? diskMs * 1.5 : diskMs;
    write(30_000);
    equal(few.leader?.replica.term, term);
  });

test('short stalls that follow the leadership stop moving it, and a long one still does', () => {
  const { few, write, term } = started();
  const stall = (ms: number) => {
    const leader = few.untilLed();
    leader.isStalled = true;
    write(ms);
    leader.isStalled = false;
    write(2000);
  };
  for (let i = 0; i < 10; i++) stall(800);
  const settled = few.untilLed();
  ok(settled.replica.term <= term + 3);
  stall(2500);
  notEqual(few.untilLed().id, settled.id);
});

test('a pause of the thread is no stall of the disk', () => {
  const { few, leader, write, term } = started();
  leader.isStalled = true;
  write(300);
  few.pass(100);
  // The write ends during the pause, but the tick comes first.
  few.nowMs += 500;
  leader.isStalled = false;
  write(1000);
  equal(leader.replica.term, term);
});

test('a leader hands over if only the disk of its values has stalled', () => {
  const { few, leader, write } = started();
  leader.values.finishCommits = () => {};
  write(4500);
  equal(few.leader?.id, leader.id);
  write(1500);
  notEqual(few.untilLed().id, leader.id);
});

test('a member is not elected in a term that it has not stored', () => {
  const { few, leader, followers, term } = started();
  followers[0].isStalled = true;
  leader.replica.transferLeader(followers[0].id);
  few.pass(90);
  equal(followers[0].replica.term, term + 1);
  equal(followers[0].replica.isLeader, false);
  followers[0].isStalled = false;
  few.pass(90);
  equal(few.leader?.id, followers[0].id);
});

/** Lets the members tick at a third of their rate, and returns how many terms have begun meanwhile. */
function termsWhileLate(few: MemoryCluster, late: readonly TestMember[], cpuShare: number): number {
  const { term } = few.untilLed().replica;
  for (const member of late) member.options = { ...member.options, heartbeatMs: 300 };
  for (let passedMs = 0; passedMs < 20_000; passedMs += 100) {
    for (const member of late) member.cpuMs += 100 * cpuShare;
    few.pass(100);
  }
  return few.untilLed().replica.term - term;
}

test('a leader that is starved of CPU hands over, and a busy one does not', () => {
  const [starved, busy] = [started(), started()];
  equal(termsWhileLate(starved.few, [starved.leader], 0.05), 1);
  equal(termsWhileLate(busy.few, [busy.leader], 0.5), 0);
});

test('if all members are starved, the leadership moves once', () => {
  const { few } = started();
  equal(termsWhileLate(few, few.members, 0.05), 1);
});
