// Proves: a follower that is too far behind catches up through a snapshot, with everything that depends on the store,
// even if its process crashes at any point.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { text, utf8 } from '../../base/bytes.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import { Budget, finish, withBudget } from '../../base/tasks/work.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequestSchema,
  AlarmType,
  CompactionRequestSchema,
  DeleteRangeRequestSchema,
  LeaseGrantRequestSchema,
  PutRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { hashAll, hashKv } from '../../mvcc/store-hashes.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { type ConfChangeType, confChangeType, messageType } from '../../wire/raftpb/types.js';
import { backgroundContext } from '../ports/member-api.js';
import { decodeConfState } from '../records/conf-state-record.js';

const options = { snapshotCount: 20, catchUpEntries: 5 };
const buckets = ['lease', 'alarm', 'members', 'members_removed', 'cluster'];

/** The whole state of a member, as text. */
function stateOf({ values, localMember }: TestMember): string[] {
  const lines = [`revision ${localMember.revision}`, `applied ${localMember.applied}`];
  values.scan(0, 0, Number.POSITIVE_INFINITY, (main, sub, tombstone, value) => {
    lines.push(`${main}.${sub} ${tombstone} ${Buffer.from(value).toString('hex')}`);
    return true;
  });
  for (const bucket of buckets)
    values.scanRecords(bucket, (key, value) => {
      lines.push(`${bucket} ${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`);
    });
  return lines;
}

function putWithLease(member: TestMember, key: string, lease: bigint): string[] {
  const request = create(PutRequestSchema, { key: utf8(key), value: utf8('L'), lease });
  return member.propose(requestField.put, toBinary(PutRequestSchema, request));
}

/** Creates a cluster whose third member is a follower, and was isolated while many entries were applied. */
function withOneAway(cluster = new MemoryCluster(3, options)): {
  cluster: MemoryCluster;
  leader: TestMember;
  away: TestMember;
} {
  cluster.until(() => cluster.leader !== undefined && cluster.leader.id !== 3n, 'a leader that is not the third');
  cluster.settle();
  const leader = cluster.leader as TestMember;
  const away = cluster.member(3);
  const grant = (id: bigint) =>
    leader.propose(
      requestField.leaseGrant,
      toBinary(LeaseGrantRequestSchema, create(LeaseGrantRequestSchema, { ID: id, TTL: 100n })),
    );
  grant(71n);
  leader.put('watched', '0');
  cluster.settle();
  cluster.isolate(3);
  grant(72n);
  for (let i = 0; i < 60; i++) {
    leader.put(`k${i % 10}`, String(i % 10));
    if (i % 20 === 0) leader.put('watched', String(1 + i / 20));
    if (i % 7 === 0) cluster.pass(100);
  }
  cluster.pass(100);
  putWithLease(leader, 'leased', 72n);
  const alarm = { action: AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE };
  leader.propose(requestField.alarm, toBinary(AlarmRequestSchema, create(AlarmRequestSchema, alarm)));
  cluster.pass(300);
  return { cluster, leader, away };
}

function watch(member: TestMember, key: string): number[] {
  const { hub } = member.assembled;
  const seen: number[] = [];
  const stream = hub.open({
    writable: true,
    events: (_, batch) => seen.push(batch.encodedCount),
    compacted: () => seen.push(-1),
  });
  const bytes = utf8(key);
  const fields = { startRevision: 0, variant: 0, progressNotify: false, fragment: false };
  hub.watch(stream, { id: 0, key: bytes, end: endOfKey(bytes), ...fields });
  return seen;
}

test('after a snapshot, the state, leases, alarms, watches and reads are correct, and the log continues', () => {
  const cluster = new MemoryCluster(3, options);
  cluster.until(() => cluster.leader !== undefined && cluster.leader.id !== 3n, 'a leader that is not the third');
  cluster.settle();
  const seen = watch(cluster.member(3), 'watched');
  const { leader, away } = withOneAway(cluster);
  equal(
    seen.reduce((sum, each) => sum + each, 0),
    1,
  );
  const read = away.read('k9');
  const before = { applied: away.localMember.applied, restorings: 0 };
  away.assembled.restorer.addListener({ restoreStarted: () => before.restorings++, restoreEnded() {} });
  cluster.heal();
  cluster.until(() => away.localMember.applied > before.applied, 'the state of the snapshot');
  equal(before.restorings, 1);
  cluster.settle();
  deepEqual(stateOf(away), stateOf(leader));
  equal(
    seen.reduce((sum, each) => sum + each, 0),
    4,
    'each event once',
  );
  ok(away.assembled.leases.has(72n as never));
  const leased: string[] = [];
  const { leases } = away.assembled;
  finish(leases.forEachKeyInOrder(leases.slotOf(72n as never), (key) => leased.push(text(key)), new Budget()));
  deepEqual(leased, ['leased']);
  ok(away.assembled.alarms.noSpace);
  cluster.until(() => read.length > 0, 'the read that began during the isolation');
  const more = away.read('k9');
  cluster.until(() => more.length > 0, 'a read');
  deepEqual(more, ['9']);
  const snapshots = cluster.sent.get(messageType.app);
  ok(snapshots !== undefined);
  // The member is as good as any other: with only one more member, it has all the data.
  (cluster.leader as TestMember).crash();
  cluster.until(() => cluster.leader !== undefined, 'a leader among the two');
  away.assembled.alarms.deactivate(1n as never, AlarmType.NOSPACE);
  const last = away.read('watched');
  cluster.until(() => last.length > 0, 'a read');
  deepEqual(last, ['3']);
});

test('a member crashes before each disk operation of a restoring, once more soon after, and with torn writes', () => {
  let crashes = 0;
  for (const tears of [false, true])
    for (let at = 0; ; at++) {
      const { cluster, leader, away } = withOneAway();
      away.crashAtOperation = away.operations + at;
      away.tears = tears;
      cluster.heal();
      cluster.pass(1500);
      const puts = ['x', 'y'].map((key) => leader.put(key, 'p'));
      cluster.pass(500);
      if (away.isUp) break;
      crashes++;
      away.crashAtOperation = away.operations + 1 + (at % 4);
      away.restart();
      cluster.pass(1000);
      if (!away.isUp) {
        away.crashAtOperation = -1;
        away.restart();
      }
      away.crashAtOperation = -1;
      cluster.settle();
      ok(puts.every(([results]) => results === 'put' || results === 'noSpace'));
      deepEqual(stateOf(away), stateOf(leader), `action ${at}`);
      const read = away.read('k3');
      cluster.until(() => read.length > 0, 'a read');
      deepEqual(read, ['3']);
    }
  ok(crashes >= 8, `${crashes} crashes`);
});

test('a new, empty member starts from a snapshot', () => {
  const { cluster, leader } = withOneAway();
  cluster.heal();
  cluster.settle();
  const id = 4n as never;
  const joined = cluster.join(id);
  const context = utf8('{"id":4,"peerURLs":["http://4"]}');
  leader.localMember.proposeConfChange(
    { type: confChangeType.addNode, nodeId: id, context },
    { context: backgroundContext, applied() {}, failed() {} },
  );
  cluster.until(() => joined.localMember.applied > 0, 'the snapshot');
  cluster.settle();
  deepEqual(stateOf(joined), stateOf(leader));
  deepEqual([...joined.peerChanges].sort(), ['add 1', 'add 2', 'add 3']);
});

test('a member publishes itself again at once if its first announcement was part of its snapshot', () => {
  const { cluster, leader } = withOneAway();
  cluster.heal();
  cluster.settle();
  const id = 4n as never;
  const joined = cluster.join(id);
  let lost = 0;
  // This way, the snapshot that arrives was taken after the announcement.
  cluster.lose = ({ type, to }) => type === messageType.snap && to === id && lost++ < 2;
  const context = utf8('{"id":4,"peerURLs":["http://4"]}');
  leader.localMember.proposeConfChange(
    { type: confChangeType.addNode, nodeId: id, context },
    { context: backgroundContext, applied() {}, failed() {} },
  );
  const name = (member: TestMember) => member.assembled.members.member(id)?.name;
  cluster.until(() => name(leader) === 'm4', 'the announcement');
  equal(joined.localMember.applied, 0);
  cluster.until(() => joined.localMember.applied > 0, 'the snapshot');
  equal(name(joined), 'm4');
  const startedMs = cluster.nowMs;
  cluster.until(() => joined.assembled.background.publication.done, 'a member that serves');
  ok(cluster.nowMs - startedMs < 200, `it served after ${cluster.nowMs - startedMs} ms`);
});

for (const source of ['the log', 'a snapshot'])
  test(`a learner serves as a voter once ${source} tells of its promotion`, () => {
    const cluster = new MemoryCluster(3, options);
    const leader = cluster.untilLeader();
    const change = (type: ConfChangeType, fields: object) => {
      const context = utf8(JSON.stringify({ id: 4, peerURLs: ['http://4'], ...fields }));
      leader.localMember.proposeConfChange(
        { type, nodeId: 4n as never, context },
        { context: backgroundContext, applied() {}, failed() {} },
      );
      cluster.pass(1000);
    };
    cluster.settle();
    const learner = cluster.join(4n as never);
    change(confChangeType.addLearnerNode, { isLearner: true });
    const roles: boolean[] = [];
    learner.assembled.events.onRoleChange((isLearner) => roles.push(isLearner));
    if (source === 'a snapshot') cluster.isolate(4);
    change(confChangeType.addNode, { isPromote: true });
    for (let i = 0; i < 100; i++, cluster.pass(100)) leader.put('k');
    cluster.heal();
    cluster.settle();
    deepEqual([learner.received.size > 0, roles], [source === 'a snapshot', [true, false]]);
  });

for (const [what, [first, second], before, after] of [
  ['demotes no voter', [confChangeType.addLearnerNode, confChangeType.addNode], '1,2,3 4', '1,2,3,4 '],
  ['brings no removed voter back', [confChangeType.addNode, confChangeType.removeNode], '1,2,3,4 ', '1,2,3 '],
] as const)
  test(`a membership change that is applied after a later snapshot has arrived ${what}`, (t) => {
    const cluster = new MemoryCluster(3, { ...options, sliceCost: 40 });
    cluster.until(() => cluster.leader !== undefined && cluster.leader.id !== 3n, 'a leader that is not the third');
    const [leader, slow] = [cluster.leader as TestMember, cluster.member(3)];
    const shown = ({ voters, learners }: Record<'voters' | 'learners', readonly bigint[]>) => `${voters} ${learners}`;
    const change = (type: ConfChangeType, fields: object) => {
      const context = utf8(JSON.stringify({ id: 4, peerURLs: ['http://4'], ...fields }));
      leader.localMember.proposeConfChange(
        { type, nodeId: 4n as never, context },
        { context: backgroundContext, applied() {}, failed() {} },
      );
      cluster.pass(1000);
    };
    for (let i = 0; i < 30; i++) leader.put(`k${i}`);
    cluster.settle();
    const stall = t.mock.method(slow.localMember, 'applyMore', () => {});
    const deletion = create(DeleteRangeRequestSchema, { key: utf8('k'), rangeEnd: utf8('l') });
    leader.propose(requestField.deleteRange, toBinary(DeleteRangeRequestSchema, deletion));
    cluster.join(4n as never);
    change(first, { isLearner: first === confChangeType.addLearnerNode });
    const { committed } = slow.localMember;
    cluster.isolate(3);
    change(second, { isPromote: true });
    for (let i = 0; i < 400; i++) {
      leader.put('k');
      cluster.pass(100);
    }
    cluster.heal();
    const { raft } = slow.assembled.node;
    cluster.until(() => raft.log.firstIndex() > committed, 'the snapshot');
    ok(slow.localMember.applied < committed);
    const recorded: string[] = [];
    const started = () => {
      slow.assembled.committer.record();
      recorded.push(shown(decodeConfState(slow.values.getRecord('meta', utf8('confState')) ?? utf8('{}'))));
    };
    slow.assembled.restorer.addListener({ restoreStarted: started, restoreEnded() {} });
    stall.mock.restore();
    cluster.until(() => slow.localMember.applied === leader.localMember.applied, 'the state of the snapshot');
    equal(shown(raft.tracker.configuration), after);
    deepEqual(recorded, [before]);
  });

test('a lost snapshot is sent again', () => {
  const { cluster, leader, away } = withOneAway();
  let lost = 0;
  cluster.lose = ({ type }) => type === messageType.snap && lost++ < 2;
  cluster.heal();
  cluster.settle();
  equal(lost, 3);
  deepEqual(stateOf(away), stateOf(leader));
});

test('the leader keeps the entries after a snapshot while it is sent, and for a while after that', () => {
  const { cluster, leader, away } = withOneAway();
  cluster.heal();
  cluster.until(
    () => away.assembled.mode.current === 'restoring' || away.localMember.applied > 60,
    'a snapshot in flight',
  );
  away.isStalled = true;
  for (let i = 0; i < 100; i++) {
    leader.put(`k${i % 10}`, String(i % 10));
    if (i % 5 === 0) cluster.pass(100);
  }
  away.isStalled = false;
  let again = 0;
  cluster.lose = ({ type }) => {
    if (type === messageType.snap) again++;
    return false;
  };
  cluster.settle();
  equal(again, 0, 'no second snapshot');
  deepEqual(stateOf(away), stateOf(leader));
});

test('a compaction of the old state does not affect the new one', () => {
  const { cluster, leader, away } = withOneAway();
  const compact = create(CompactionRequestSchema, { revision: 20n });
  leader.propose(requestField.compaction, toBinary(CompactionRequestSchema, compact));
  cluster.pass(300);
  away.assembled.store.compactor.schedule(away.localMember.revision);
  cluster.heal();
  cluster.settle();
  cluster.pass(500);
  deepEqual(stateOf(away), stateOf(leader));
  equal(away.assembled.store.compactedRevision, 20);
});

test('a waiter for a compaction is notified when the store is complete again', () => {
  const { cluster, away } = withOneAway();
  const { store, mode } = away.assembled;
  // This reader blocks the compaction until the snapshot arrives.
  store.pins.add({ pinnedRevision: 0, invalidate() {} });
  store.compactor.schedule(away.localMember.revision);
  const seen: [revision: number, whole: boolean][] = [];
  store.compactor.whenDone({ compacted: () => seen.push([store.revision, mode.current === 'running']) });
  cluster.heal();
  cluster.settle();
  deepEqual(seen, [[away.localMember.revision, true]]);
});

test('a hash in progress starts again, and callbacks that wait for the store run when it is complete', () => {
  const { cluster, away } = withOneAway();
  const { store } = away.assembled;
  const hashing = withBudget(1, (budget) => hashAll(store, budget));
  const lost = withBudget(0, (budget) => hashKv(store, 0, budget));
  deepEqual([hashing.next().done, lost.next().done], [false, false]);
  const seen: number[] = [];
  away.assembled.restorer.addListener({
    restoreStarted: () => away.assembled.restorer.afterInstall(() => seen.push(away.localMember.revision)),
    restoreEnded: () => seen.push(-1),
  });
  cluster.heal();
  cluster.settle();
  equal(finish(hashing), finish(hashAll(store)));
  deepEqual(lost.next(), { done: true, value: undefined });
  equal(seen.length, 2);
  ok((seen[1] as number) > 1, 'followers are notified first');
});

test('an installing member keeps up with the log, says that it installs, and is passed over by a stopping leader', () => {
  const { cluster, leader, away } = withOneAway();
  cluster.heal();
  away.assembled.restorer.step = () => {};
  cluster.until(() => away.assembled.mode.current === 'restoring', 'an installation');
  cluster.pass(500);
  equal(leader.assembled.node.raft.tracker.get(away.id)?.match, leader.localMember.committed);
  equal(away.assembled.repair.describe().isStarting, true);
  for (const { id } of cluster.members) if (id !== leader.id) leader.activeSince.set(id, id === away.id ? 0 : 1);
  leader.assembled.transfer.beforeStop(() => {});
  cluster.pass(300);
  ok(cluster.leader !== undefined && ![leader, away].includes(cluster.leader));
});
