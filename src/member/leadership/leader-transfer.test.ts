// Proves: leadership goes to the requested voter, or to the one that has been connected the longest, and no caller
// waits forever.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { confChangeType } from '../../wire/raftpb/types.js';
import { backgroundContext } from '../ports/member-api.js';

const id = (n: number) => BigInt(n) as MemberId;

function move({ assembled, localMember }: TestMember, to: number, timeoutMs = 3000, canceled = false) {
  const results: string[] = [];
  assembled.transfer.move(id(to), localMember.nowMs() + timeoutMs, {
    context: { ...backgroundContext, canceled },
    moved: () => results.push('moved'),
    failed: (error) => results.push(error),
  });
  return results;
}

function three(): MemoryCluster {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  if (leader.id !== id(1)) leader.assembled.loop.transferLeader(id(1));
  cluster.until(() => cluster.leader?.id === id(1), 'member 1 leads');
  cluster.settle();
  return cluster;
}

test('a transfer to a voter, to the leader itself, and to an unknown member', () => {
  const cluster = three();
  deepEqual(move(cluster.member(2), 3), ['notLeader']);
  deepEqual(move(cluster.member(1), 9), ['badLeaderTransferee']);
  deepEqual(move(cluster.member(1), 1), ['moved']);
  const results = move(cluster.member(1), 3);
  cluster.until(() => results.length > 0, 'an answer');
  deepEqual(results, ['moved']);
  equal(cluster.leader?.id, id(3));
});

test('a transfer succeeds if its target has yet to store the commit of a membership change', () => {
  const cluster = three();
  const [leader, target] = [cluster.member(1), cluster.member(3)];
  target.diskMs = 150;
  const removal = { type: confChangeType.removeNode, nodeId: id(2), context: undefined };
  leader.localMember.proposeConfChange(removal, { context: backgroundContext, applied() {}, failed() {} });
  const isStored = () => leader.assembled.node.raft.tracker.get(target.id)?.match === leader.localMember.committed;
  cluster.until(() => leader.assembled.members.isRemoved(id(2)) && isStored(), 'the removal');
  equal(target.assembled.members.isRemoved(id(2)), false);
  const results = move(leader, 3);
  cluster.until(() => results.length > 0, 'a result');
  deepEqual(results, ['moved']);
});

test('a transfer to a dead member times out, and a client that has gone gets no answer', () => {
  const cluster = three();
  cluster.member(2).crash();
  const [results, dropped] = [move(cluster.member(1), 2), move(cluster.member(1), 2, 3000, true)];
  cluster.pass(2900);
  deepEqual(results, []);
  cluster.pass(200);
  deepEqual([results, dropped], [['timeoutLeaderTransfer'], []]);
});

test('a stopping leader chooses the voter connected the longest, and does not wait for one that stops too', () => {
  const cluster = three();
  let stops = 0;
  const stop = (member: TestMember) => member.assembled.transfer.beforeStop(() => stops++);
  stop(cluster.member(2));
  equal(stops, 1, 'a follower stops without a transfer');
  stop(cluster.member(1));
  equal(stops, 2, 'no voter is connected');
  cluster.member(1).activeSince.set(id(2), 20).set(id(3), 10);
  stop(cluster.member(1));
  cluster.until(() => stops === 3, 'the end of the transfer');
  equal(cluster.leader?.id, id(3));
  cluster.settle();
  cluster.member(3).activeSince.set(id(1), 10);
  cluster.member(1).crash();
  stop(cluster.member(3));
  cluster.pass(200);
  equal(stops, 3);
  cluster.member(3).activeSince.clear();
  cluster.pass(200);
  equal(stops, 4);
});
