// Proves: leadership goes to the requested voter, or to the one that has been connected the longest, and no caller
// waits forever.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { confChangeType } from '../../wire/raftpb/types.js';
import { backgroundContext } from '../ports/member-api.js';

const id = (n: number) => BigInt(n) as MemberId;

function move({ parts, replica }: TestMember, to: number, timeoutMs = 3000, gone = false) {
  const told: string[] = [];
  parts.transfer.move(id(to), replica.nowMs() + timeoutMs, {
    context: { ...backgroundContext, canceled: gone },
    moved: () => told.push('moved'),
    failed: (error) => told.push(error),
  });
  return told;
}

function three(): MemoryCluster {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  if (leader.id !== id(1)) leader.parts.loop.transferLeader(id(1));
  few.until(() => few.leader?.id === id(1), 'member 1 leads');
  few.settle();
  return few;
}

test('a transfer to a voter, to the leader itself, and to an unknown member', () => {
  const few = three();
  deepEqual(move(few.member(2), 3), ['notLeader']);
  deepEqual(move(few.member(1), 9), ['badLeaderTransferee']);
  deepEqual(move(few.member(1), 1), ['moved']);
  const told = move(few.member(1), 3);
  few.until(() => told.length > 0, 'an answer');
  deepEqual(told, ['moved']);
  equal(few.leader?.id, id(3));
});

test('a transfer succeeds if its target has yet to store the commit of a membership change', () => {
  const cluster = three();
  const [leader, target] = [cluster.member(1), cluster.member(3)];
  target.diskMs = 150;
  const removal = { type: confChangeType.removeNode, nodeId: id(2), context: undefined };
  leader.replica.proposeConfChange(removal, { context: backgroundContext, applied() {}, failed() {} });
  const isStored = () => leader.parts.node.raft.tracker.get(target.id)?.match === leader.replica.committed;
  cluster.until(() => leader.parts.members.isRemoved(id(2)) && isStored(), 'the removal');
  equal(target.parts.members.isRemoved(id(2)), false);
  const results = move(leader, 3);
  cluster.until(() => results.length > 0, 'a result');
  deepEqual(results, ['moved']);
});

test('a transfer to a dead member times out, and a client that has gone gets no answer', () => {
  const few = three();
  few.member(2).crash();
  const [told, unheard] = [move(few.member(1), 2), move(few.member(1), 2, 3000, true)];
  few.pass(2900);
  deepEqual(told, []);
  few.pass(200);
  deepEqual([told, unheard], [['timeoutLeaderTransfer'], []]);
});

test('a stopping leader chooses the voter connected the longest, and does not wait for one that stops too', () => {
  const few = three();
  let stops = 0;
  const stop = (member: TestMember) => member.parts.transfer.beforeStop(() => stops++);
  stop(few.member(2));
  equal(stops, 1, 'a follower stops without a transfer');
  stop(few.member(1));
  equal(stops, 2, 'no voter is connected');
  few.member(1).activeSince.set(id(2), 20).set(id(3), 10);
  stop(few.member(1));
  few.until(() => stops === 3, 'the end of the transfer');
  equal(few.leader?.id, id(3));
  few.settle();
  few.member(3).activeSince.set(id(1), 10);
  few.member(1).crash();
  stop(few.member(3));
  few.pass(200);
  equal(stops, 3);
  few.member(3).activeSince.clear();
  few.pass(200);
  equal(stops, 4);
});
