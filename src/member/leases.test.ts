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
  const few = new MemoryCluster(3, { leaseCheckpointMs: 0, ...options });
  const leader = few.untilLed();
  few.settle();
  return { few, leader };
}

const holders = (few: MemoryCluster) =>
  few.members.filter(({ parts }) => parts.leases.has(lease)).map(({ id }) => Number(id));

function goneAfterMs(few: MemoryCluster): number {
  const fromMs = few.nowMs;
  few.until(() => holders(few).length === 0, 'the end of the lease', 60_000);
  return few.nowMs - fromMs;
}

test('a lease expires on all members, neither early nor much too late', () => {
  const { few, leader } = led();
  grant(few.member(leader.id === 1n ? 2 : 1), lease, 5n);
  few.until(() => leader.parts.leases.has(lease), 'the grant');
  const tookMs = goneAfterMs(few);
  ok(tookMs >= 5000 && tookMs <= 5700, `${tookMs}`);
  deepEqual(
    few.members.map(({ parts }) => parts.leaseTasks.expired),
    few.members.map((member) => (member === leader ? 1 : 0)),
  );
});

test('a new leader gives a lease its full time again, plus an election timeout', () => {
  const { few, leader } = led();
  grant(leader, lease, 5n);
  few.pass(4000);
  leader.crash();
  few.until(() => few.leader !== undefined, 'another leader');
  const next = few.leader;
  few.until(() => next?.parts.deadlines.leading === true, 'its term to begin');
  const fromMs = few.nowMs;
  few.until(() => next?.parts.leases.has(lease) === false, 'the end of the lease');
  const tookMs = few.nowMs - fromMs;
  ok(tookMs >= 6000 && tookMs <= 6700, `${tookMs}`);
});

test('an isolated leader expires nothing, and its revocations are not forwarded when it returns', () => {
  const { few, leader } = led();
  grant(leader, lease, 5n);
  few.settle();
  few.pass(4000);
  few.isolate(Number(leader.id));
  few.pass(900); // The leader is not deposed yet, and the lease is about to expire.
  few.until(() => few.members.some((member) => member !== leader && member.replica.isLeader), 'another leader');
  const next = few.members.find((member) => member !== leader && member.replica.isLeader);
  few.until(() => next?.parts.deadlines.leading === true, 'its term to begin');
  for (let ms = 0; ms < 8000; ms += 500) {
    next?.parts.deadlines.renew(next.parts.leases.slotOf(lease));
    if (ms === 3000) few.heal();
    few.pass(500);
    deepEqual(holders(few), [1, 2, 3], `after ${ms} ms`);
  }
});

test('the proposals that a leader makes by itself are dropped if it is deposed within the turn', () => {
  const { few, leader } = led();
  grant(leader, lease, 60n);
  few.settle();
  const told: string[] = [];
  const waiter = {
    context: backgroundContext,
    applied: () => told.push('applied'),
    failed: (error: string) => told.push(error),
  };
  leader.replica.proposeAsLeader(requestField.leaseRevoke, revocation(lease), waiter);
  const other = few.member(leader.id === 1n ? 2 : 1);
  other.replica.proposeAsLeader(requestField.leaseRevoke, revocation(lease), waiter);
  const own = leader.put('a client asked for this');
  const term = leader.replica.term + 1;
  leader.parts.inbox.received({ ...newMessage(messageType.heartbeat, leader.id), from: other.id, term });
  few.turn();
  deepEqual(told, ['notLeader', 'notLeader']);
  few.untilLed();
  few.settle();
  deepEqual(holders(few), [1, 2, 3]);
  few.until(() => own.length > 0, 'an answer');
});

test('after a leader hung, it asks a quorum before it expires a lease', () => {
  const { few, leader } = led();
  grant(leader, lease, 5n);
  few.settle();
  const isSure = (member: TestMember) => member.parts.leaseTasks.leadership.isSure;
  few.until(() => isSure(leader), 'an answer');
  leader.isUp = false; // To the member, this looks like SIGSTOP.
  few.pass(400);
  few.isolate(Number(leader.id));
  leader.isUp = true;
  few.nowMs += 6000;
  leader.server.tick();
  equal(isSure(leader), false);
  few.pass(500);
  equal(leader.parts.leases.has(lease), true, 'it proposed nothing, because no quorum confirmed that it still leads');
  const last = leader.parts.storage.lastIndex();
  few.pass(400);
  equal(leader.parts.storage.lastIndex(), last);
});

test('an isolated leader stops renewing leases before another one can be elected', () => {
  const { few, leader } = led();
  grant(leader, lease, 60n);
  few.settle();
  const ask = () => {
    const told: string[] = [];
    leader.parts.leaseTasks.leadership.whenSure({
      confirmed: () => told.push('sure'),
      failed: (error) => told.push(error),
    });
    return told;
  };
  few.until(() => ask().includes('sure'), 'an answer');
  few.isolate(Number(leader.id));
  const isolatedMs = few.nowMs;
  const asked: { told: string[]; afterMs: number }[] = [];
  few.until(() => {
    asked.push({ told: ask(), afterMs: few.nowMs - isolatedMs });
    return few.members.some((member) => member !== leader && member.replica.isLeader);
  }, 'another leader');
  equal(leader.replica.isLeader, true, 'it does not know that it was deposed');
  ok(asked.some(({ told }) => told.includes('sure')));
  for (const { told, afterMs } of asked) if (afterMs >= 800) deepEqual(told, [], `after ${afterMs} ms`);
  deepEqual(ask(), []);
});

test('with checkpoints, a new leader continues with the remaining time', () => {
  const { few, leader } = led({ leaseCheckpointMs: 2000 });
  grant(leader, lease, 30n);
  few.pass(10_500);
  leader.crash();
  few.until(() => few.leader !== undefined, 'another leader');
  const tookMs = goneAfterSurvivors(few, leader);
  ok(tookMs > 18_000 && tookMs < 26_000, `${tookMs}`);
});

test('a checkpoint in flight is cleared before its lease is renewed', () => {
  const { few, leader } = led({ leaseCheckpointMs: 2000 });
  grant(leader, lease, 30n);
  const { leaseTasks, leases } = leader.parts;
  few.until(() => leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  equal(leases.checkpointedSecondsOf(leases.slotOf(lease)), 0, 'the store does not show it yet');
  let settled = false;
  const confirmed = () => {
    settled = !leaseTasks.hasPendingCheckpoint && leases.checkpointedSecondsOf(leases.slotOf(lease)) === 0;
  };
  leaseTasks.forgetCheckpoint(lease, { confirmed, failed: () => {} });
  few.until(() => settled, 'the cleared checkpoint');
});

test('a renewal ends although a new checkpoint is always in flight', () => {
  const { few, leader } = led({ leaseCheckpointMs: 500 });
  grant(leader, lease, 30n);
  few.until(() => leader.parts.leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  for (const member of few.members) member.diskMs = 700;
  const renewed: number[] = [];
  leader.server.services.lessor.renew(lease, { renewed: (ttl) => renewed.push(ttl), failed() {} });
  few.pass(3000);
  deepEqual(renewed, [30]);
});

test('a lease that is too short for checkpoints is renewed without waiting for those of others', () => {
  const { few, leader } = led({ leaseCheckpointMs: 5000 });
  const short = 8n as LeaseId;
  grant(leader, lease, 30n);
  few.pass(3000);
  grant(leader, short, 5n);
  few.until(() => leader.parts.leaseTasks.hasPendingCheckpoint, 'a checkpoint in flight');
  const { lessor } = leader.server.services;
  const renewed: number[] = [];
  for (const id of [lease, short]) lessor.renew(id, { renewed: (ttl) => renewed.push(ttl), failed() {} });
  deepEqual(renewed, [5]);
  few.pass(200);
  deepEqual(renewed, [5, 30]);
});

function goneAfterSurvivors(few: MemoryCluster, dead: TestMember): number {
  const fromMs = few.nowMs;
  few.until(() => few.members.every((member) => member === dead || !member.parts.leases.has(lease)), 'the end', 60_000);
  return few.nowMs - fromMs;
}

test('a leader whose disk has stalled does not end a lease that has taken the ID of an expired one', () => {
  const { few, leader } = led();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 2n);
  few.pass(1400);
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  grant(follower, lease, 60n);
  few.pass(1800);
  leader.isStalled = false;
  few.settle();
  ok(follower.parts.leases.has(lease));
});

test('a renewal does not outwait a slow revocation, because later renewals of its stream wait for it', () => {
  const { few, leader } = led();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 60n);
  few.settle();
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  few.pass(100);
  const results: (number | string)[] = [];
  const add = (result: number | string) => results.push(result);
  leader.server.services.lessor.renew(lease, { renewed: add, failed: add });
  few.pass(1500);
  deepEqual(results, ['timeoutAppliedIndex']);
});

test('a leader whose disk has stalled ends leases on time', () => {
  const { few, leader } = led();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  grant(leader, lease, 2n);
  few.pass(1000);
  leader.isStalled = true;
  follower.put('a');
  few.pass(1800);
  deepEqual([leader.replica.isLeader, follower.parts.leases.has(lease)], [true, false]);
});

test('a lease that takes the ID of an expired one, while that one waits for its turn, is not revoked', () => {
  const { few, leader } = led();
  const follower = few.member(leader.id === 1n ? 2 : 1);
  for (let id = 100n; id < 120n; id++) grant(leader, id, 2n);
  few.pass(50);
  grant(leader, lease, 2n);
  few.pass(1500);
  leader.isStalled = true;
  follower.propose(requestField.leaseRevoke, revocation(lease));
  grant(follower, lease, 60n);
  few.pass(1500);
  leader.isStalled = false;
  few.settle();
  deepEqual([holders(few), leader.parts.leases.size], [[1, 2, 3], 1]);
});
