// Proves: a member that waits for disk space ends only after a while, and only if the others have a leader and can
// commit without it.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../base/ids.js';
import type { DiskSpace } from '../base/storage/disk-space.js';
import { decideExit, FullDiskExit } from './full-disk-exit.js';
import type { SurveyResult } from './peers/survey.js';

const idOf = (n: number) => BigInt(n) as MemberId;
const membersOf = (voters: number, learners = 0) =>
  Array.from({ length: voters + learners }, (_, i) => ({
    id: idOf(i + 1),
    name: '',
    peerUrls: [],
    clientUrls: [],
    isLearner: i < learners,
  }));
const unresponsive: SurveyResult = { state: { kind: 'unresponsive' } };
const etcd: SurveyResult = { state: { kind: 'etcd' }, isHealthy: true };
const healthy = { ...etcd, hasLeader: true };
const stalled = { ...healthy, isHealthy: false };
const cutOff = { ...healthy, hasLeader: false };
const surveyOf = (peers: readonly SurveyResult[]) => new Map(peers.map((peer, i) => [idOf(i + 2), peer]));

for (const [what, leader, peers, decision, learners = 0] of [
  ['a single member', 1, [], 'stay'],
  ['one of two', 2, [healthy], 'stay'],
  ['a follower of three', 2, [healthy, healthy], 'exit'],
  ['a follower among members of etcd', 2, [etcd, etcd], 'exit'],
  ['the leader of three', 1, [healthy, healthy], 'transferLeadership'],
  ['a leader that the quorum needs', 1, [healthy, unresponsive], 'stay'],
  ['a member without a leader', 0, [healthy, healthy], 'stay'],
  ['a member beside an absent one', 2, [healthy, unresponsive], 'stay'],
  ['a member beside one that cannot store entries', 2, [healthy, stalled], 'stay'],
  ['a member beside one that the leader does not reach', 2, [healthy, cutOff], 'stay'],
  [
    'a member beside one that has not caught up since its start',
    2,
    [healthy, { ...healthy, isStarting: true }],
    'stay',
  ],
  ['the second of five to fill up', 2, [healthy, healthy, healthy, unresponsive], 'exit'],
  ['the third of five to fill up', 2, [healthy, healthy, unresponsive, unresponsive], 'stay'],
  ['a member whose leader cannot store entries', 2, [stalled, healthy, healthy, healthy], 'stay'],
  ['a member that has missed the addition of voters', 2, [{ ...healthy, members: membersOf(5) }, healthy], 'stay'],
  ['a learner', 2, [healthy], 'exit', 1],
] as const)
  test(`${what}: ${decision}`, () => {
    const members = membersOf(peers.length + 1 - learners, learners);
    equal(decideExit({ self: idOf(1), leader: idOf(leader), members, survey: surveyOf(peers) }), decision);
  });

function waitingMember() {
  const state = { nowMs: 0, leader: idOf(2), isWaiting: false, isActive: false, fullestPath: '/data' };
  const events: string[] = [];
  const exit = new FullDiskExit(
    { electionMs: 1000, heartbeatMs: 100 },
    {
      member: Object.assign(Object.create(state), { memberId: idOf(1), nowMs: () => state.nowMs }),
      members: { list: () => membersOf(3) },
      values: { space: state as unknown as DiskSpace },
      resources: { canOthersCommit: true },
      repair: Object.assign(Object.create(state), {
        survey: (done: (survey: unknown) => void) => done(surveyOf([healthy, healthy])),
      }),
      transfer: { beforeStop: (done) => events.push('transfer') > 0 && done() },
      boundary: { run: (act) => act(), report: ({ kind }) => events.push(kind) },
    },
  );
  const pass = (ms: number, changes: Partial<typeof state> = {}) => {
    Object.assign(state, changes);
    for (const untilMs = state.nowMs + ms; state.nowMs < untilMs; state.nowMs += 100) exit.tick(state.nowMs);
    return events.splice(0);
  };
  return pass;
}

test('short waits end nothing, unless they follow each other closely', () => {
  const pass = waitingMember();
  for (let i = 0; i < 3; i++) deepEqual([pass(2500, { isWaiting: true }), pass(4000, { isWaiting: false })], [[], []]);
  deepEqual([pass(2500, { isWaiting: true }), pass(500, { isWaiting: false })], [[], []]);
  deepEqual(pass(1000, { isWaiting: true }), ['diskFull']);
});

test('a member under repair keeps running', () => {
  const pass = waitingMember();
  deepEqual(pass(20_000, { isWaiting: true, isActive: true }), []);
  deepEqual(pass(100, { isActive: false }), ['diskFull']);
});

test('a leader ends only once another leads, and seldom repeats a transfer that has failed', () => {
  const pass = waitingMember();
  deepEqual(pass(20_000, { isWaiting: true, leader: idOf(1) }), ['transfer', 'transfer']);
  deepEqual(pass(1000, { leader: idOf(3) }), ['diskFull']);
});
