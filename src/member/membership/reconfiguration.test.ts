// Proves: membership changes that would cost the cluster its quorum are refused, the leader decides on promotions no
// matter which member is asked, and removed members stop.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/text/json.js';
import { type Member, memberJson } from '../../cluster/member.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import { MemoryCluster, recoveredFrom, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { confChangeType, messageType } from '../../wire/raftpb/types.js';
import { repairPath } from '../peers/survey.js';
import { backgroundContext } from '../ports/member-api.js';
import type { PeerResponse } from '../ports/peers.js';
import { progressJson } from './learner-progress.js';
import type { ChangeWaiter } from './reconfiguration.js';

const id = (n: number) => BigInt(n) as MemberId;
const url = (n: number) => `http://${n}`;
const responseOf = (status: number, body: string): PeerResponse => ({ status, body: utf8(body) });

/** Collects the results of a change: the ids of the members after it, or the error. */
function resultsOf(change: (waiter: ChangeWaiter) => void) {
  const results: (string | number[])[] = [];
  change({
    context: backgroundContext,
    changed: (members) => results.push(members.map((member) => Number(member.id))),
    failed: (error) => results.push(error),
  });
  return results;
}

const add = ({ assembled }: TestMember, member: Partial<Member>) =>
  resultsOf((waiter) => {
    const added = assembled.reconfiguration.newMember(member.peerUrls ?? ['http://new'], member.isLearner ?? false);
    assembled.reconfiguration.add({ ...added, ...member }, waiter);
  });
const remove = ({ assembled }: TestMember, n: number) =>
  resultsOf((waiter) => assembled.reconfiguration.remove(id(n), waiter));
const promote = ({ assembled }: TestMember, n: number) =>
  resultsOf((waiter) => assembled.reconfiguration.promote(id(n), undefined, waiter));

/** Collects the number of members that its peer port lists. */
function listedBy({ server }: TestMember): number[] {
  const listed: number[] = [];
  const request = { method: 'GET', path: '/members', query: '', host: '', headers: {}, body: noBytes, secure: false };
  ask(server.http.peer, request, ({ body }) => listed.push(JSON.parse(text(body as Bytes)).length));
  return listed;
}

/** Connects all members to each other, since long ago. */
function connect(cluster: MemoryCluster): void {
  for (const member of cluster.members)
    for (const other of cluster.members) if (member !== other) member.activeSince.set(other.id, -10_000);
}

/** Serves the promotion requests of the peer port. */
function servePromotions(cluster: MemoryCluster): void {
  cluster.handlePeer = (member, { path }, onResponse) => {
    const [, target] = /^\/members\/promote\/(\d+)$/.exec(path) ?? [];
    if (target === undefined) return onResponse(undefined);
    member.assembled.reconfiguration.promote(id(Number(target)), undefined, {
      context: backgroundContext,
      changed: (members) => onResponse(responseOf(200, jsonText(members.map(memberJson)))),
      failed: (error) => {
        if (error === 'memberNotFound') onResponse(responseOf(404, 'membership: ID not found'));
        else if (error === 'learnerNotReady')
          onResponse(responseOf(412, 'etcdserver: can only promote a learner member which is in sync with leader'));
        else onResponse(responseOf(500, '{"message":"Internal Server Error"}'));
      },
    });
  };
}

function ledBy(cluster: MemoryCluster, n: number): TestMember {
  const leader = cluster.untilLeader();
  cluster.settle();
  if (leader.id !== id(n)) leader.assembled.loop.transferLeader(id(n));
  cluster.until(() => cluster.leader?.id === id(n), `member ${n} leads`);
  cluster.settle();
  return cluster.member(n);
}

test('a cluster of two grows only when both have been connected for a while', () => {
  const cluster = new MemoryCluster(2);
  const leader = ledBy(cluster, 1);
  deepEqual(add(leader, { id: id(3), peerUrls: [url(3)] }), ['unhealthy']);
  connect(cluster);
  const added = add(cluster.member(2), { id: id(3), peerUrls: [url(3)] });
  cluster.settle();
  deepEqual(added, [[1, 2, 3]]);
  // Two of the three members have started. With a fourth, the quorum would be three.
  deepEqual(add(leader, { id: id(4), peerUrls: [url(4)] }), ['notEnoughStarted']);
  deepEqual(cluster.member(1).peerChanges.slice(-1), ['add 3']);
});

test('a leader with a slow disk does not deny a member whose addition a follower has acknowledged', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  leader.isStalled = true;
  const added = add(cluster.member(2), { id: id(4), peerUrls: [url(4)], isLearner: true });
  cluster.until(() => added.length > 0, 'the addition');
  equal(leader.assembled.members.member(id(4)), undefined);
  const [promoted, unknown] = [promote(leader, 4), promote(leader, 5)];
  const listed = listedBy(leader);
  cluster.pass(300);
  leader.isStalled = false;
  cluster.settle();
  deepEqual([promoted, unknown, listed], [['learnerNotReady'], ['memberNotFound'], [4]]);
});

test('the client is told why the store refuses a change, and nothing else happens', () => {
  const cluster = new MemoryCluster(3);
  ledBy(cluster, 1);
  connect(cluster);
  const caller = cluster.member(2);
  // The changes are made one after the other, because raft silently drops a change that is proposed while another is
  // pending.
  const outcomes = [
    () => add(caller, { id: id(3), peerUrls: [url(9)] }),
    () => add(caller, { id: id(9), peerUrls: [url(1)] }),
    () => remove(caller, 9),
  ].map((call) => {
    const results = call();
    cluster.settle();
    return results;
  });
  deepEqual(outcomes, [['memberExists'], ['peerUrlExists'], ['memberNotFound']]);
  deepEqual(cluster.member(3).assembled.members.list().length, 3);
});

test('a member that is down can be removed, but not one that the quorum needs', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  cluster.member(3).crash();
  leader.activeSince.delete(id(3));
  deepEqual(remove(leader, 2), ['unhealthy']);
  deepEqual(remove(leader, 1), ['unhealthy']);
  const removed = remove(leader, 3);
  cluster.settle();
  deepEqual(removed, [[1, 2]]);
});

test('the last member cannot be removed, even without strict checks', () => {
  for (const strictReconfigCheck of [true, false]) {
    const cluster = new MemoryCluster(1, { strictReconfigCheck });
    deepEqual(remove(cluster.untilLeader(), 1), ['notEnoughStarted']);
  }
});

test('a learner is promoted once it has nearly the whole log, no matter which member is asked', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  servePromotions(cluster);
  for (let i = 0; i < 30; i++) leader.put(`k${i}`);
  cluster.settle();
  add(cluster.member(2), { id: id(4), isLearner: true });
  cluster.settle();
  const early = [promote(leader, 4), promote(cluster.member(2), 4), promote(cluster.member(2), 9)];
  cluster.pass(200);
  deepEqual(early, [['learnerNotReady'], ['learnerNotReady'], ['memberNotFound']]);
  cluster.join(id(4));
  cluster.pass(1000);
  cluster.settle();
  const promoted = promote(cluster.member(2), 4);
  cluster.settle();
  deepEqual(promoted, [[1, 2, 3, 4]]);
  equal(cluster.member(4).assembled.members.member(id(4))?.isLearner, false);
});

test('a follower decides by itself if the leader does not know the token', () => {
  const cluster = new MemoryCluster(3);
  ledBy(cluster, 1);
  connect(cluster);
  add(cluster.member(1), { id: id(4), isLearner: true });
  cluster.settle();
  cluster.join(id(4));
  cluster.pass(1000);
  const { reconfiguration, member, members } = cluster.member(2).assembled;
  const outcomes = [1, member.committed].map((match) => {
    const metrics = responseOf(200, jsonText({ followers: [{ id: '4', match }] }));
    cluster.handlePeer = (_, { method, path }, onResponse) =>
      onResponse(path === repairPath ? undefined : method === 'POST' ? responseOf(500, '') : metrics);
    const results = resultsOf((waiter) => reconfiguration.promote(id(4), 'forgotten', waiter));
    cluster.until(() => results.length > 0, 'an answer');
    return [results[0], members.member(id(4))?.isLearner];
  });
  deepEqual(outcomes, [
    ['learnerNotReady', true],
    [[1, 2, 3, 4], false],
  ]);
});

test("a follower asks the leader for a learner's progress", () => {
  const cluster = new MemoryCluster(3);
  ledBy(cluster, 1);
  connect(cluster);
  add(cluster.member(1), { id: id(4), isLearner: true });
  cluster.settle();
  cluster.join(id(4));
  cluster.pass(1000);
  const { reconfiguration } = cluster.member(2).assembled;
  const paths: string[] = [];
  cluster.handlePeer = ({ assembled }, { method, path }, onResponse) => {
    if (method === 'POST') return onResponse(responseOf(500, ''));
    if (path === repairPath) return onResponse(undefined);
    paths.push(path);
    onResponse(responseOf(200, progressJson(assembled.member, assembled.node)));
  };
  const results = resultsOf((waiter) => reconfiguration.promote(id(4), 'forgotten', waiter));
  cluster.until(() => results.length > 0, 'an answer');
  deepEqual([results[0], paths[0]], [[1, 2, 3, 4], '/members/progress']);
});

test('a promotion that is requested without a leader waits for the next one, or times out', () => {
  const cluster = new MemoryCluster(3);
  ledBy(cluster, 1);
  servePromotions(cluster);
  cluster.member(1).crash();
  const target = promote(cluster.member(2), 9);
  cluster.pass(100);
  deepEqual(target, []);
  cluster.until(() => target.length > 0, 'an answer');
  deepEqual(target, ['memberNotFound']);
  cluster.member(3).crash();
  cluster.pass(3000);
  const late = promote(cluster.member(2), 9);
  cluster.pass(7200);
  deepEqual(late, ['noLeader']);
});

test('a removed leader stops one second after its removal, and another one leads', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  const results = remove(leader, 1);
  cluster.pass(500);
  deepEqual(results, [[2, 3]]);
  equal(leader.hasLeft, false);
  cluster.pass(700);
  ok(leader.hasLeft);
  deepEqual(cluster.member(2).assembled.members.list().length, 2);
  leader.crash();
  cluster.until(() => cluster.leader !== undefined && cluster.leader !== leader, 'another leads');
  deepEqual(cluster.member(2).peerChanges.slice(-1), ['remove 1']);
});

test('a learner that is full or away is not promoted if the quorum would need it', () => {
  const cluster = new MemoryCluster(1);
  const leader = ledBy(cluster, 1);
  add(leader, { id: id(2), peerUrls: [url(2)], isLearner: true });
  cluster.settle();
  cluster.join(id(2));
  connect(cluster);
  cluster.pass(2000);
  leader.activeSince.delete(id(2));
  const outcome = () => {
    const results = promote(leader, 2);
    cluster.settle();
    return results;
  };
  deepEqual(outcome(), ['learnerNotReady']);
  connect(cluster);
  const { resources } = cluster.member(2).assembled;
  Object.defineProperty(resources, 'isFull', { value: true, configurable: true });
  deepEqual(outcome(), ['learnerNotReady']);
  Reflect.deleteProperty(resources, 'isFull');
  deepEqual(outcome(), [[1, 2]]);
});

for (const report of ['full', 'waiting'] as const)
  test(`a removal does not count on a voter that is ${report}, even if only its report of pressure says so`, () => {
    const cluster = new MemoryCluster(3);
    const leader = ledBy(cluster, 1);
    connect(cluster);
    leader.assembled.resources.onPeerReport('3', report);
    const results = remove(leader, 2);
    cluster.settle();
    deepEqual(results, ['unhealthy']);
  });

test('a removal is checked again after its survey, because another one may have come first', () => {
  const cluster = new MemoryCluster(2);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  const { repair } = leader.assembled;
  const surveyAll = repair.surveyAll.bind(repair);
  const surveys: (() => void)[] = [];
  repair.surveyAll = (done) => surveys.push(() => surveyAll(done));
  const results = [remove(leader, 2), remove(leader, 1)];
  cluster.pass(300);
  for (const survey of surveys) {
    survey();
    cluster.pass(300);
  }
  deepEqual(results, [[[1]], ['notEnoughStarted']]);
});

test('a forwarded promotion that is lost with its leader does not stay pending', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  add(leader, { id: id(4), isLearner: true });
  cluster.settle();
  cluster.join(id(4));
  cluster.pass(1000);
  cluster.lose = ({ type }) => type === messageType.app;
  resultsOf((waiter) => leader.assembled.reconfiguration.promoteForPeer(id(4), undefined, waiter));
  cluster.pass(6000);
  equal(leader.localMember.pendingProposals, 1);
  cluster.pass(1200);
  equal(leader.localMember.pendingProposals, 0);
});

test('a member that has missed a change checks the next one against the present list', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  cluster.member(3).isStalled = true;
  add(leader, { id: id(4), peerUrls: [url(4)] });
  cluster.pass(500);
  const results = remove(cluster.member(3), 2);
  cluster.pass(500);
  cluster.member(3).isStalled = false;
  cluster.member(3).activeSince.delete(id(1));
  cluster.settle();
  deepEqual([results, leader.assembled.members.list().length], [['unhealthy'], 4]);
});

for (const role of ['leader', 'follower'])
  test(`a ${role} that has confirmed the removal of the other voter has stored its commit`, () => {
    const cluster = new MemoryCluster(2);
    const leader = cluster.untilLeader();
    cluster.settle();
    connect(cluster);
    const [stays, leaves] = cluster.members.toSorted((a) => ((a === leader) === (role === 'leader') ? -1 : 1));
    ok(stays !== undefined && leaves !== undefined);
    const results = remove(stays, Number(leaves.id));
    cluster.until(() => results.length > 0, 'the removal');
    deepEqual(results, [[Number(stays.id)]]);
    ok((recoveredFrom(stays.batches).hardState?.commit ?? 0) >= stays.localMember.applied);
  });

test('a change that follows a confirmed one is applied, although the leader has not applied the first yet', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  connect(cluster);
  leader.diskMs = 200;
  const follower = cluster.members.find((member) => member !== leader) as TestMember;
  const added = add(follower, { id: id(4), isLearner: true });
  cluster.until(() => added.length > 0, 'the addition');
  equal(leader.assembled.members.member(id(4)), undefined);
  const removed = remove(follower, 4);
  cluster.until(() => removed.length > 0, 'the removal');
  deepEqual(removed, [[1, 2, 3]]);
});

test('of two changes at once, the second waits at the same member, and times out if raft drops it', () => {
  for (const isSameMember of [true, false]) {
    const cluster = new MemoryCluster(3, { learnersMax: 2 });
    const leader = cluster.untilLeader();
    cluster.settle();
    connect(cluster);
    const [first, second] = cluster.members.filter((member) => member !== leader) as [TestMember, TestMember];
    const target = [first, isSameMember ? first : second];
    const results = target.map((member, i) => add(member, { id: id(4 + i), peerUrls: [url(4 + i)], isLearner: true }));
    cluster.pass(leader.localMember.requestTimeoutMs + 200);
    deepEqual(results, [[[1, 2, 3, 4]], [isSameMember ? [1, 2, 3, 4, 5] : 'timeout']]);
  }
});

test('two additions that overlap never both pass the check of the quorum', () => {
  for (const role of ['leader', 'follower'])
    for (let gapMs = 0; gapMs <= 200; gapMs += 10) {
      const cluster = new MemoryCluster(2);
      const leader = cluster.untilLeader();
      cluster.settle();
      connect(cluster);
      for (const member of cluster.members) member.diskMs = 30;
      const target = cluster.members.find((member) => (member === leader) === (role === 'leader')) as TestMember;
      add(target, { id: id(3), peerUrls: [url(3)] });
      cluster.pass(gapMs);
      add(target, { id: id(4), peerUrls: [url(4)] });
      cluster.pass(500);
      equal(leader.assembled.members.list().length, 3, `${gapMs} ms apart at the ${role}`);
    }
});

test('a change that waits for another is refused if its caller loses permission, and times out', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  cluster.isolate(Number(leader.id));
  const update = (authorize: () => 'permissionDenied' | undefined) =>
    resultsOf((waiter) =>
      leader.assembled.reconfiguration.update(id(3), [url(9)], {
        ...waiter,
        context: { ...backgroundContext, authorize },
      }),
    );
  const revokedMs = cluster.nowMs + 500;
  const results = [
    update(() => undefined),
    update(() => undefined),
    update(() => (cluster.nowMs > revokedMs ? 'permissionDenied' : undefined)),
  ];
  cluster.pass(leader.localMember.requestTimeoutMs + 200);
  deepEqual(results, [[], ['contextDeadlineExceeded'], ['permissionDenied']]);
});

test('a member without a leader lists the members at once, although it has a change to apply', () => {
  const cluster = new MemoryCluster(3);
  const leader = ledBy(cluster, 1);
  connect(cluster);
  leader.isStalled = true;
  const added = add(cluster.member(2), { id: id(4), peerUrls: [url(4)], isLearner: true });
  cluster.until(() => added.length > 0, 'the addition');
  cluster.isolate(1);
  cluster.until(() => leader.localMember.leader === 0n, 'the end of its leadership');
  deepEqual(listedBy(leader), [3]);
});

test('a leader that is left alone reads every write that the removed member has acknowledged', (t) => {
  const cluster = new MemoryCluster(2, { sliceCost: 40 });
  const leader = ledBy(cluster, 1);
  const removed = cluster.member(2);
  const { applyMore } = leader.localMember;
  const stall = t.mock.method(leader.localMember, 'applyMore', () => false);
  for (let i = 0; i < 50; i++) leader.put(`k${i}`);
  cluster.pass(100);
  const removal = { type: confChangeType.removeNode, nodeId: removed.id, context: undefined };
  leader.localMember.proposeConfChange(removal, { context: backgroundContext, applied() {}, failed() {} });
  cluster.pass(100);
  const puts = [...'abcdefghijklmnopqrstuvwxyz'].map((value) => removed.put('late', value));
  cluster.until(() => puts.every(({ length }) => length > 0), 'the writes');
  deepEqual([puts.at(-1), leader.assembled.members.list().length], [['put'], 2]);
  while (leader.assembled.members.list().length > 1) applyMore.call(leader.localMember);
  const read = leader.read('late');
  stall.mock.restore();
  cluster.until(() => read.length > 0, 'the read');
  deepEqual(read, ['z']);
});
