// Proves: only the leader of a cluster expires leases. A new leader gives them their full time again, and one that was
// deposed or hung expires none.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import type { LeaseId } from '../base/ids.js';
import { LeaseGrantRequestSchema, LeaseRevokeRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { newMessage } from '../raft/message.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';
import { messageType } from '../wire/raftpb/types.js';
import { backgroundContext } from './ports/member-api.js';

const lease = 7n as LeaseId;

function grant(member: TestMember, ID: bigint, TTL: bigint): string[] {
  const bytes = toBinary(LeaseGrantRequestSchema, create(LeaseGrantRequestSchema, { ID, TTL }));
  return member.propose(requestField.leaseGrant, bytes);
}

const revocation = (ID: bigint) => toBinary(LeaseRevokeRequestSchema, create(LeaseRevokeRequestSchema, { ID }));

function led(options = {}) {
  const cluster = new MemoryCluster(3, { leaseCheckpointMs: 0, ...options });
  const leader = cluster.untilLeader();
  cluster.settle();
  return { cluster, leader };
}

const holders = (cluster: MemoryCluster) =>
  cluster.members.filter(({ assembled }) => assembled.leases.has(lease)).map(({ id }) => Number(id));

function expiredAfterMs(cluster: MemoryCluster): number {
  const fromMs = cluster.nowMs;
  cluster.until(() => holders(cluster).length === 0, 'the end of the lease', 60_000);
  return cluster.nowMs - fromMs;
}

test('a lease expires on all members, neither early nor much too late', () => {
  const { cluster, leader } = led();
  grant(cluster.member(leader.id === 1n ? 2 : 1), lease, 5n);
  cluster.until(() => leader.assembled.leases.has(lease), 'the grant');
  const tookMs = expiredAfterMs(cluster);
  ok(tookMs >= 5000 && tookMs <= 5700, `${tookMs}`);
  deepEqual(
    cluster.members.map(({ assembled }) => assembled.leaseTasks.expired),
    cluster.members.map((member) => (member === leader ? 1 : 0)),
  );
});

test('a new leader gives a lease its full time again, plus an election timeout', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 5n);
  cluster.pass(4000);
  leader.crash();
  cluster.until(() => cluster.leader !== undefined, 'another leader');
  const next = cluster.leader;
  cluster.until(() => next?.assembled.deadlines.isLeader === true, 'its term to begin');
  const fromMs = cluster.nowMs;
  cluster.until(() => next?.assembled.leases.has(lease) === false, 'the end of the lease');
  const tookMs = cluster.nowMs - fromMs;
  ok(tookMs >= 6000 && tookMs <= 6700, `${tookMs}`);
});

test('an isolated leader expires nothing, and its revocations are not forwarded when it returns', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 5n);
  cluster.settle();
  cluster.pass(4000);
  cluster.isolate(Number(leader.id));
  cluster.pass(900); // The leader is not deposed yet, and the lease is about to expire.
  cluster.until(
    () => cluster.members.some((member) => member !== leader && member.localMember.isLeader),
    'another leader',
  );
  const next = cluster.members.find((member) => member !== leader && member.localMember.isLeader);
  cluster.until(() => next?.assembled.deadlines.isLeader === true, 'its term to begin');
  for (let ms = 0; ms < 8000; ms += 500) {
    next?.assembled.deadlines.renew(next.assembled.leases.slotOf(lease));
    if (ms === 3000) cluster.heal();
    cluster.pass(500);
    deepEqual(holders(cluster), [1, 2, 3], `after ${ms} ms`);
  }
});

test('the proposals that a leader makes by itself are dropped if it is deposed within the turn', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 60n);
  cluster.settle();
  const results: string[] = [];
  const waiter = {
    context: backgroundContext,
    applied: () => results.push('applied'),
    failed: (error: string) => results.push(error),
  };
  leader.localMember.proposeAsLeader(requestField.leaseRevoke, revocation(lease), waiter);
  const other = cluster.member(leader.id === 1n ? 2 : 1);
  other.localMember.proposeAsLeader(requestField.leaseRevoke, revocation(lease), waiter);
  const own = leader.put('a client asked for this');
  const term = leader.localMember.term + 1;
  leader.assembled.inbox.received({ ...newMessage(messageType.heartbeat, leader.id), from: other.id, term });
  cluster.turn();
  deepEqual(results, ['notLeader', 'notLeader']);
  cluster.untilLeader();
  cluster.settle();
  deepEqual(holders(cluster), [1, 2, 3]);
  cluster.until(() => own.length > 0, 'an answer');
});

for (const via of ['leader', 'follower'] as const)
  for (const how of ['a client', 'an earlier expiry'] as const)
    test(`an expiry spares the next lease with its ID, if ${how} ends the first, and the ${via} grants the next`, () => {
      const { cluster, leader } = led();
      const member = via === 'leader' ? leader : cluster.member(leader.id === 1n ? 2 : 1);
      grant(leader, lease, 5n);
      cluster.settle();
      // Entries are not committed, but heartbeats still confirm the leader.
      cluster.pass(4000);
      cluster.lose = ({ type }) => type === messageType.appResp;
      if (how === 'a client') member.propose(requestField.leaseRevoke, revocation(lease));
      else cluster.pass(2000);
      const results = grant(member, lease, 600n);
      cluster.pass(4000);
      cluster.lose = () => false;
      cluster.until(() => results.length > 0, 'the grant');
      cluster.pass(1000);
      deepEqual(holders(cluster), [1, 2, 3]);
    });

test('an expiry spares a lease that is granted again in the same turn', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 5n);
  cluster.settle();
  const { leaseTasks } = leader.assembled;
  const { tick } = leaseTasks.expiry;
  leaseTasks.expiry.tick = () => {};
  cluster.pass(6000);
  leader.propose(requestField.leaseRevoke, revocation(lease));
  grant(leader, lease, 600n);
  tick.call(leaseTasks.expiry, cluster.nowMs);
  equal(leader.localMember.pendingProposals, 3);
  cluster.pass(1000);
  deepEqual(holders(cluster), [1, 2, 3]);
});

test('after a leader hung, it asks a quorum before it expires a lease', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 5n);
  cluster.settle();
  const isSure = (member: TestMember) => member.assembled.leaseTasks.leadership.isConfirmed;
  cluster.until(() => isSure(leader), 'an answer');
  leader.isUp = false; // To the member, this looks like SIGSTOP.
  cluster.pass(400);
  cluster.isolate(Number(leader.id));
  leader.isUp = true;
  cluster.nowMs += 6000;
  leader.server.tick();
  equal(isSure(leader), false);
  cluster.pass(500);
  equal(
    leader.assembled.leases.has(lease),
    true,
    'it proposed nothing, because no quorum confirmed that it still leads',
  );
  const last = leader.assembled.storage.lastIndex();
  cluster.pass(400);
  equal(leader.assembled.storage.lastIndex(), last);
});

test('an isolated leader stops renewing leases before another one can be elected', () => {
  const { cluster, leader } = led();
  grant(leader, lease, 60n);
  cluster.settle();
  const confirm = () => {
    const results: string[] = [];
    leader.assembled.leaseTasks.leadership.whenConfirmed({
      confirmed: () => results.push('sure'),
      failed: (error) => results.push(error),
    });
    return results;
  };
  cluster.until(() => confirm().includes('sure'), 'an answer');
  cluster.isolate(Number(leader.id));
  const isolatedMs = cluster.nowMs;
  const checks: { results: string[]; afterMs: number }[] = [];
  cluster.until(() => {
    checks.push({ results: confirm(), afterMs: cluster.nowMs - isolatedMs });
    return cluster.members.some((member) => member !== leader && member.localMember.isLeader);
  }, 'another leader');
  equal(leader.localMember.isLeader, true, 'it does not know that it was deposed');
  ok(checks.some(({ results }) => results.includes('sure')));
  for (const { results, afterMs } of checks) if (afterMs >= 800) deepEqual(results, [], `after ${afterMs} ms`);
  deepEqual(confirm(), []);
});

test('with checkpoints, a new leader continues with the remaining time', () => {
  const { cluster, leader } = led({ leaseCheckpointMs: 2000 });
  grant(leader, lease, 30n);
  cluster.pass(10_500);
  leader.crash();
  cluster.until(() => cluster.leader !== undefined, 'another leader');
  const tookMs = expiryOnSurvivors(cluster, leader);
  ok(tookMs > 18_000 && tookMs < 26_000, `${tookMs}`);
});

test('a checkpoint in flight is cleared before its lease is renewed', () => {
  const { cluster, leader } = led({ leaseCheckpointMs: 2000 });
  grant(leader, lease, 30n);
  const { leaseTasks, leases } = leader.assembled;
  cluster.until(() => leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  equal(leases.checkpointedSecondsOf(leases.slotOf(lease)), 0, 'the store does not show it yet');
  let settled = false;
  const confirmed = () => {
    settled = !leaseTasks.hasPendingCheckpoint && leases.checkpointedSecondsOf(leases.slotOf(lease)) === 0;
  };
  leaseTasks.clearCheckpoint(lease, { confirmed, failed: () => {} });
  cluster.until(() => settled, 'the cleared checkpoint');
});

test('a renewal ends although a new checkpoint is always in flight', () => {
  const { cluster, leader } = led({ leaseCheckpointMs: 500 });
  grant(leader, lease, 30n);
  cluster.until(() => leader.assembled.leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  for (const member of cluster.members) member.diskMs = 700;
  const renewed: number[] = [];
  leader.server.services.lessor.renew(lease, { renewed: (ttl) => renewed.push(ttl), failed() {} });
  cluster.pass(3000);
  deepEqual(renewed, [30]);
});

test('a lease that is too short for checkpoints is renewed without waiting for those of others', () => {
  const { cluster, leader } = led({ leaseCheckpointMs: 5000 });
  const short = 8n as LeaseId;
  grant(leader, lease, 30n);
  cluster.pass(3000);
  grant(leader, short, 5n);
  cluster.until(() => leader.assembled.leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  const { lessor } = leader.server.services;
  const renewed: number[] = [];
  for (const id of [lease, short]) lessor.renew(id, { renewed: (ttl) => renewed.push(ttl), failed() {} });
  deepEqual(renewed, [5]);
  cluster.pass(200);
  deepEqual(renewed, [5, 30]);
});

function expiryOnSurvivors(cluster: MemoryCluster, dead: TestMember): number {
  const fromMs = cluster.nowMs;
  cluster.until(
    () => cluster.members.every((member) => member === dead || !member.assembled.leases.has(lease)),
    'the end',
    60_000,
  );
  return cluster.nowMs - fromMs;
}

test('a leader whose disk has stalled does not end a lease that has taken the ID of an expired one', () => {
  const { cluster, leader } = led();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 2n);
  cluster.pass(1400);
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  grant(follower, lease, 60n);
  cluster.pass(1800);
  leader.isStalled = false;
  cluster.settle();
  ok(follower.assembled.leases.has(lease));
});

test('a renewal does not outwait a slow revocation, because later renewals of its stream wait for it', () => {
  const { cluster, leader } = led();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 60n);
  cluster.settle();
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  cluster.pass(100);
  const results: (number | string)[] = [];
  const add = (result: number | string) => results.push(result);
  leader.server.services.lessor.renew(lease, { renewed: add, failed: add });
  cluster.pass(1500);
  deepEqual(results, ['timeoutAppliedIndex']);
});

test('a leader whose disk has stalled ends leases on time', () => {
  const { cluster, leader } = led();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 2n);
  cluster.pass(1000);
  leader.isStalled = true;
  follower.put('a');
  cluster.pass(1800);
  deepEqual([leader.localMember.isLeader, follower.assembled.leases.has(lease)], [true, false]);
});

test('a lease that takes the ID of an expired one, while that one waits for its turn, is not revoked', () => {
  const { cluster, leader } = led();
  const follower = cluster.member(leader.id === 1n ? 2 : 1);
  for (let id = 100n; id < 120n; id++) grant(leader, id, 2n);
  cluster.pass(50);
  grant(leader, lease, 2n);
  cluster.pass(1500);
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  grant(follower, lease, 60n);
  cluster.pass(1500);
  leader.isStalled = false;
  cluster.settle();
  deepEqual([holders(cluster), leader.assembled.leases.size], [[1, 2, 3], 1]);
});
