// Proves: errors and elections are excused only by a step of the test that is close to them and concerns them.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { nowMs, spontaneousElectionsMax, Timeline } from './timeline.js';

const hourMs = 3_600_000;
const noLeader = { code: grpcCode.unavailable, text: 'etcdserver: no leader' };

function isExcused(timeline, error, { member = 'm2', offsetMs = 0 } = {}) {
  const endedMs = nowMs() + offsetMs;
  timeline.failures = [{ member, what: 'Put', beganMs: endedMs - 60_000, endedMs, ...error }];
  return timeline.problems.length === 0;
}

test('a few elections without a cause are counted, and one more is a problem', () => {
  const timeline = new Timeline();
  for (let count = 1; count <= spontaneousElectionsMax + 1; count++) {
    timeline.close(timeline.election(nowMs(), 'm1'));
    equal(timeline.spontaneousElections, count);
    equal(timeline.problems.length > 0, count > spontaneousElectionsMax);
  }
});

for (const [before, leader, spontaneous, step] of [
  ['a handover', 'm1', 0, (timeline) => timeline.open('handover')],
  ['the absence of the leader', 'm1', 0, (timeline) => timeline.open('absence', 'm1')],
  ['the absence of a follower', 'm1', 1, (timeline) => timeline.open('absence', 'm2')],
  ['an absence while no leader is known', undefined, 0, (timeline) => timeline.open('absence', 'm2')],
  ['another election', 'm1', 2, (timeline) => timeline.election(0, 'm1')],
  [
    'a handover long ago',
    'm1',
    1,
    (timeline) => Object.assign(timeline.open('handover'), { fromMs: 0, tillMs: nowMs() - hourMs }),
  ],
]) {
  test(`after ${before}, ${spontaneous} elections are spontaneous`, () => {
    const timeline = new Timeline();
    step(timeline);
    timeline.election(0, leader);
    equal(timeline.spontaneousElections, spontaneous);
  });
}

test('an election excuses only errors of a leader change, and only close to it', () => {
  const timeline = new Timeline();
  const window = timeline.election(0, 'm1');
  equal(isExcused(timeline, noLeader), true);
  equal(isExcused(timeline, { code: grpcCode.internal, text: 'broken' }), false);
  equal(isExcused(timeline, noLeader, { offsetMs: -hourMs / 2 }), false);
  equal(isExcused(timeline, noLeader, { offsetMs: hourMs / 2 }), false);
  timeline.close(window, hourMs);
  equal(isExcused(timeline, noLeader, { offsetMs: hourMs / 2 }), false);
  timeline.close(window, -hourMs);
  equal(isExcused(timeline, noLeader), false);
});

test('only an absent member may leave a call unanswered', () => {
  const timeline = new Timeline();
  timeline.close(timeline.open('absence', 'm3'));
  const deadline = { code: grpcCode.deadlineExceeded, text: 'context deadline exceeded' };
  equal(isExcused(timeline, deadline, { member: 'm3' }), true);
  equal(isExcused(timeline, deadline, { member: 'm1' }), false);
});
