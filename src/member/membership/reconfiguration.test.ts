// Proves: membership changes that would cost the cluster its quorum are refused, the leader decides on promotions no
// matter which member is asked, and removed members stop.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/json.js';
import { type Member, memberJson } from '../../cluster/member.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import { MemoryCluster, recoveredFrom, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { confChangeType, messageType } from '../../wire/raftpb/types.js';
import { backgroundContext } from '../ports/member-api.js';
import type { PeerAnswer } from '../ports/peers.js';
import { repairPath } from '../repair/survey.js';
import { progressJson } from './learner-progress.js';
import type { ChangeWaiter } from './reconfiguration.js';

const id = (n: number) => BigInt(n) as MemberId;
const url = (n: number) => `http://${n}`;
const answerOf = (status: number, body: string): PeerAnswer => ({ status, body: utf8(body) });

/** Collects the results of a change: the ids of the members after it, or the error. */
function toldOf(change: (waiter: ChangeWaiter) => void) {
  const told: (string | number[])[] = [];
  change({
    context: backgroundContext,
    changed: (members) => told.push(members.map((member) => Number(member.id))),
    failed: (error) => told.push(error),
  });
  return told;
}

const add = ({ parts }: TestMember, member: Partial<Member>) =>
  toldOf((waiter) => {
    const added = parts.reconfiguration.newMember(member.peerUrls ?? ['http://new'], member.isLearner ?? false);
    parts.reconfiguration.add({ ...added, ...member }, waiter);
  });
const remove = ({ parts }: TestMember, n: number) => toldOf((waiter) => parts.reconfiguration.remove(id(n), waiter));
const promote = ({ parts }: TestMember, n: number) =>
  toldOf((waiter) => parts.reconfiguration.promote(id(n), undefined, waiter));

/** Collects the number of members that its peer port lists. */
function listedBy({ server }: TestMember): number[] {
  const listed: number[] = [];
  const request = { method: 'GET', path: '/members', query: '', host: '', headers: {}, body: noBytes, secure: false };
  ask(server.http.peer, request, ({ body }) => listed.push(JSON.parse(text(body as Bytes)).length));
  return listed;
}

/** Connects all members to each other, since long ago. */
function connect(few: MemoryCluster): void {
  for (const member of few.members)
    for (const other of few.members) if (member !== other) member.activeSince.set(other.id, -10_000);
}

/** Serves the promotion requests of the peer port. */
function servePromotions(few: MemoryCluster): void {
  few.answer = (member, { path }, answered) => {
    const [, asked] = /^\/members\/promote\/(\d+)$/.exec(path) ?? [];
    if (asked === undefined) return answered(undefined);
    member.parts.reconfiguration.promote(id(Number(asked)), undefined, {
      context: backgroundContext,
      changed: (members) => answered(answerOf(200, jsonText(members.map(memberJson)))),
      failed: (error) => {
        if (error === 'memberNotFound') answered(answerOf(404, 'membership: ID not found'));
        else if (error === 'learnerNotReady')
          answered(answerOf(412, 'etcdserver: can only promote a learner member which is in sync with leader'));
        else answered(answerOf(500, '{"message":"Internal Server Error"}'));
      },
    });
  };
}

function ledBy(few: MemoryCluster, n: number): TestMember {
  const leader = few.untilLed();
  few.settle();
  if (leader.id !== id(n)) leader.parts.loop.transferLeader(id(n));
  few.until(() => few.leader?.id === id(n), `member ${n} leads`);
  few.settle();
  return few.member(n);
}

test('a cluster of two grows only when both have been connected for a while', () => {
  const few = new MemoryCluster(2);
  const leader = ledBy(few, 1);
  deepEqual(add(leader, { id: id(3), peerUrls: [url(3)] }), ['unhealthy']);
  connect(few);
  const added = add(few.member(2), { id: id(3), peerUrls: [url(3)] });
  few.settle();
  deepEqual(added, [[1, 2, 3]]);
  // Two of the three members have started. With a fourth, the quorum would be three.
  deepEqual(add(leader, { id: id(4), peerUrls: [url(4)] }), ['notEnoughStarted']);
  deepEqual(few.member(1).peerChanges.slice(-1), ['add 3']);
});

test('a leader with a slow disk does not deny a member whose addition a follower has acknowledged', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  leader.isStalled = true;
  const added = add(few.member(2), { id: id(4), peerUrls: [url(4)], isLearner: true });
  few.until(() => added.length > 0, 'the addition');
  equal(leader.parts.members.member(id(4)), undefined);
  const [promoted, unknown] = [promote(leader, 4), promote(leader, 5)];
  const listed = listedBy(leader);
  few.pass(300);
  leader.isStalled = false;
  few.settle();
  deepEqual([promoted, unknown, listed], [['learnerNotReady'], ['memberNotFound'], [4]]);
});

test('the client is told why the store refuses a change, and nothing else happens', () => {
  const few = new MemoryCluster(3);
  ledBy(few, 1);
  connect(few);
  const asker = few.member(2);
  // The changes are made one after the other, because raft silently drops a change that is proposed while another is
  // pending.
  const answers = [
    () => add(asker, { id: id(3), peerUrls: [url(9)] }),
    () => add(asker, { id: id(9), peerUrls: [url(1)] }),
    () => remove(asker, 9),
  ].map((ask) => {
    const told = ask();
    few.settle();
    return told;
  });
  deepEqual(answers, [['memberExists'], ['peerUrlExists'], ['memberNotFound']]);
  deepEqual(few.member(3).parts.members.list().length, 3);
});

test('a member that is down can be removed, but not one that the quorum needs', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  few.member(3).crash();
  leader.activeSince.delete(id(3));
  deepEqual(remove(leader, 2), ['unhealthy']);
  deepEqual(remove(leader, 1), ['unhealthy']);
  const removed = remove(leader, 3);
  few.settle();
  deepEqual(removed, [[1, 2]]);
});

test('the last member cannot be removed, even without strict checks', () => {
  for (const strictReconfigCheck of [true, false]) {
    const few = new MemoryCluster(1, { strictReconfigCheck });
    deepEqual(remove(few.untilLed(), 1), ['notEnoughStarted']);
  }
});

test('a learner is promoted once it has nearly the whole log, no matter which member is asked', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  servePromotions(few);
  for (let i = 0; i < 30; i++) leader.put(`k${i}`);
  few.settle();
  add(few.member(2), { id: id(4), isLearner: true });
  few.settle();
  const early = [promote(leader, 4), promote(few.member(2), 4), promote(few.member(2), 9)];
  few.pass(200);
  deepEqual(early, [['learnerNotReady'], ['learnerNotReady'], ['memberNotFound']]);
  few.join(id(4));
  few.pass(1000);
  few.settle();
  const promoted = promote(few.member(2), 4);
  few.settle();
  deepEqual(promoted, [[1, 2, 3, 4]]);
  equal(few.member(4).parts.members.member(id(4))?.isLearner, false);
});

test('a follower decides by itself if the leader does not know the token', () => {
  const few = new MemoryCluster(3);
  ledBy(few, 1);
  connect(few);
  add(few.member(1), { id: id(4), isLearner: true });
  few.settle();
  few.join(id(4));
  few.pass(1000);
  const { reconfiguration, member, members } = few.member(2).parts;
  const outcomes = [1, member.committed].map((match) => {
    const metrics = answerOf(200, jsonText({ followers: [{ id: '4', match }] }));
    few.answer = (_, { method, path }, answered) =>
      answered(path === repairPath ? undefined : method === 'POST' ? answerOf(500, '') : metrics);
    const told = toldOf((waiter) => reconfiguration.promote(id(4), 'forgotten', waiter));
    few.until(() => told.length > 0, 'an answer');
    return [told[0], members.member(id(4))?.isLearner];
  });
  deepEqual(outcomes, [
    ['learnerNotReady', true],
    [[1, 2, 3, 4], false],
  ]);
});

for (const [isAnnounced, expected] of [
  [true, '/members/progress'],
  [false, '/quorate/member?seconds=0&minutes=0'],
] as const) {
  test(`a follower asks a leader that has ${isAnnounced ? '' : 'not '}announced the route at ${expected}`, () => {
    const few = new MemoryCluster(3);
    ledBy(few, 1);
    connect(few);
    add(few.member(1), { id: id(4), isLearner: true });
    few.settle();
    few.join(id(4));
    few.pass(1000);
    const { reconfiguration, peers } = few.member(2).parts;
    peers.supports = () => isAnnounced;
    const paths: string[] = [];
    few.answer = ({ parts }, { method, path }, answered) => {
      if (method === 'POST') return answered(answerOf(500, ''));
      if (path === repairPath) return answered(undefined);
      paths.push(path);
      answered(answerOf(200, progressJson(parts.member, parts.node)));
    };
    const told = toldOf((waiter) => reconfiguration.promote(id(4), 'forgotten', waiter));
    few.until(() => told.length > 0, 'an answer');
    deepEqual([told[0], paths[0]], [[1, 2, 3, 4], expected]);
  });
}

test('a promotion that is requested without a leader waits for the next one, or times out', () => {
  const few = new MemoryCluster(3);
  ledBy(few, 1);
  servePromotions(few);
  few.member(1).crash();
  const asked = promote(few.member(2), 9);
  few.pass(100);
  deepEqual(asked, []);
  few.until(() => asked.length > 0, 'an answer');
  deepEqual(asked, ['memberNotFound']);
  few.member(3).crash();
  few.pass(3000);
  const late = promote(few.member(2), 9);
  few.pass(7200);
  deepEqual(late, ['noLeader']);
});

test('a removed leader stops one second after its removal, and another one leads', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  const told = remove(leader, 1);
  few.pass(500);
  deepEqual(told, [[2, 3]]);
  equal(leader.hasLeft, false);
  few.pass(700);
  ok(leader.hasLeft);
  deepEqual(few.member(2).parts.members.list().length, 2);
  leader.crash();
  few.until(() => few.leader !== undefined && few.leader !== leader, 'another leads');
  deepEqual(few.member(2).peerChanges.slice(-1), ['remove 1']);
});

test('a learner that is full or away is not promoted if the quorum would need it', () => {
  const few = new MemoryCluster(1);
  const leader = ledBy(few, 1);
  add(leader, { id: id(2), peerUrls: [url(2)], isLearner: true });
  few.settle();
  few.join(id(2));
  connect(few);
  few.pass(2000);
  leader.activeSince.delete(id(2));
  const outcome = () => {
    const told = promote(leader, 2);
    few.settle();
    return told;
  };
  deepEqual(outcome(), ['learnerNotReady']);
  connect(few);
  const { resources } = few.member(2).parts;
  Object.defineProperty(resources, 'isFull', { value: true, configurable: true });
  deepEqual(outcome(), ['learnerNotReady']);
  Reflect.deleteProperty(resources, 'isFull');
  deepEqual(outcome(), [[1, 2]]);
});

for (const report of ['full', 'waiting'] as const)
  test(`a removal does not count on a voter that is ${report}, even if only its report of pressure says so`, () => {
    const few = new MemoryCluster(3);
    const leader = ledBy(few, 1);
    connect(few);
    leader.parts.resources.reported('3', report);
    const told = remove(leader, 2);
    few.settle();
    deepEqual(told, ['unhealthy']);
  });

test('a removal is checked again after its survey, because another one may have come first', () => {
  const few = new MemoryCluster(2);
  const leader = ledBy(few, 1);
  connect(few);
  const { repair } = leader.parts;
  const surveyAll = repair.surveyAll.bind(repair);
  const surveys: (() => void)[] = [];
  repair.surveyAll = (done) => surveys.push(() => surveyAll(done));
  const told = [remove(leader, 2), remove(leader, 1)];
  few.pass(300);
  for (const survey of surveys) {
    survey();
    few.pass(300);
  }
  deepEqual(told, [[[1]], ['notEnoughStarted']]);
});

test('a forwarded promotion that is lost with its leader does not stay pending', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  add(leader, { id: id(4), isLearner: true });
  few.settle();
  few.join(id(4));
  few.pass(1000);
  few.lose = ({ type }) => type === messageType.app;
  toldOf((waiter) => leader.parts.reconfiguration.promoteForPeer(id(4), undefined, waiter));
  few.pass(6000);
  equal(leader.replica.pendingProposals, 1);
  few.pass(1200);
  equal(leader.replica.pendingProposals, 0);
});

test('a member that has missed a change checks the next one against the present list', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  few.member(3).isStalled = true;
  add(leader, { id: id(4), peerUrls: [url(4)] });
  few.pass(500);
  const told = remove(few.member(3), 2);
  few.pass(500);
  few.member(3).isStalled = false;
  few.member(3).activeSince.delete(id(1));
  few.settle();
  deepEqual([told, leader.parts.members.list().length], [['unhealthy'], 4]);
});

for (const role of ['leader', 'follower'])
  test(`a ${role} that has confirmed the removal of the other voter has stored its commit`, () => {
    const few = new MemoryCluster(2);
    const leader = few.untilLed();
    few.settle();
    connect(few);
    const [stays, leaves] = few.members.toSorted((a) => ((a === leader) === (role === 'leader') ? -1 : 1));
    ok(stays !== undefined && leaves !== undefined);
    const told = remove(stays, Number(leaves.id));
    few.until(() => told.length > 0, 'the removal');
    deepEqual(told, [[Number(stays.id)]]);
    ok((recoveredFrom(stays.batches).hardState?.commit ?? 0) >= stays.replica.applied);
  });

test('a change that follows a confirmed one is applied, although the leader has not applied the first yet', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  connect(few);
  leader.diskMs = 200;
  const follower = few.members.find((member) => member !== leader) as TestMember;
  const added = add(follower, { id: id(4), isLearner: true });
  few.until(() => added.length > 0, 'the addition');
  equal(leader.parts.members.member(id(4)), undefined);
  const removed = remove(follower, 4);
  few.until(() => removed.length > 0, 'the removal');
  deepEqual(removed, [[1, 2, 3]]);
});

test('of two changes at once, the second waits at the same member, and times out if raft drops it', () => {
  for (const isSameMember of [true, false]) {
    const few = new MemoryCluster(3, { learnersMax: 2 });
    const leader = few.untilLed();
    few.settle();
    connect(few);
    const [first, second] = few.members.filter((member) => member !== leader) as [TestMember, TestMember];
    const asked = [first, isSameMember ? first : second];
    const told = asked.map((member, i) => add(member, { id: id(4 + i), peerUrls: [url(4 + i)], isLearner: true }));
    few.pass(leader.replica.requestTimeoutMs + 200);
    deepEqual(told, [[[1, 2, 3, 4]], [isSameMember ? [1, 2, 3, 4, 5] : 'timeout']]);
  }
});

test('two additions that overlap never both pass the check of the quorum', () => {
  for (const role of ['leader', 'follower'])
    for (let gapMs = 0; gapMs <= 200; gapMs += 10) {
      const few = new MemoryCluster(2);
      const leader = few.untilLed();
      few.settle();
      connect(few);
      for (const member of few.members) member.diskMs = 30;
      const asked = few.members.find((member) => (member === leader) === (role === 'leader')) as TestMember;
      add(asked, { id: id(3), peerUrls: [url(3)] });
      few.pass(gapMs);
      add(asked, { id: id(4), peerUrls: [url(4)] });
      few.pass(500);
      equal(leader.parts.members.list().length, 3, `${gapMs} ms apart at the ${role}`);
    }
});

test('a change that waits for another is refused if its caller loses permission, and times out', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  few.isolate(Number(leader.id));
  const update = (authorize: () => 'permissionDenied' | undefined) =>
    toldOf((waiter) =>
      leader.parts.reconfiguration.update(id(3), [url(9)], { ...waiter, context: { ...backgroundContext, authorize } }),
    );
  const revokedMs = few.nowMs + 500;
  const told = [
    update(() => undefined),
    update(() => undefined),
    update(() => (few.nowMs > revokedMs ? 'permissionDenied' : undefined)),
  ];
  few.pass(leader.replica.requestTimeoutMs + 200);
  deepEqual(told, [[], ['contextDeadlineExceeded'], ['permissionDenied']]);
});

test('a member without a leader lists the members at once, although it has a change to apply', () => {
  const few = new MemoryCluster(3);
  const leader = ledBy(few, 1);
  connect(few);
  leader.isStalled = true;
  const added = add(few.member(2), { id: id(4), peerUrls: [url(4)], isLearner: true });
  few.until(() => added.length > 0, 'the addition');
  few.isolate(1);
  few.until(() => leader.replica.leader === 0n, 'the end of its leadership');
  deepEqual(listedBy(leader), [3]);
});

test('a leader that is left alone reads every write that the removed member has acknowledged', (t) => {
  const few = new MemoryCluster(2, { sliceCost: 40 });
  const leader = ledBy(few, 1);
  const removed = few.member(2);
  const { applyMore } = leader.replica;
  const stall = t.mock.method(leader.replica, 'applyMore', () => false);
  for (let i = 0; i < 50; i++) leader.put(`k${i}`);
  few.pass(100);
  const removal = { type: confChangeType.removeNode, nodeId: removed.id, context: undefined };
  leader.replica.proposeConfChange(removal, { context: backgroundContext, applied() {}, failed() {} });
  few.pass(100);
  const puts = [...'abcdefghijklmnopqrstuvwxyz'].map((value) => removed.put('late', value));
  few.until(() => puts.every(({ length }) => length > 0), 'the writes');
  deepEqual([puts.at(-1), leader.parts.members.list().length], [['put'], 2]);
  while (leader.parts.members.list().length > 1) applyMore.call(leader.replica);
  const read = leader.read('late');
  stall.mock.restore();
  few.until(() => read.length > 0, 'the read');
  deepEqual(read, ['z']);
});
