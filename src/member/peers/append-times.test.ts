// Proves: times end when a follower has the entry or a quorum does, and one entry at a time is followed.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { AppendTimes } from './append-times.js';

const follower = 2n as MemberId;

test('an entry is followed until it is committed, and until each follower answers', () => {
  let nowMs = 0;
  const times = new AppendTimes(() => nowMs);
  times.appended(7);
  times.sent(follower, 7);
  nowMs = 1;
  // Later entries and earlier answers say nothing about entry 7.
  times.appended(9);
  times.sent(follower, 9);
  times.acknowledged(follower, 6);
  times.committed(6);
  nowMs = 2;
  times.committed(7);
  nowMs = 4;
  times.acknowledged(follower, 9);
  times.acknowledged(follower, 9);
  const [commits, acks] = [times.commits.take(), times.of(follower)?.take()];
  equal(commits.count, 1);
  equal(Math.round(commits.p50Ms), 2);
  equal(acks?.count, 1);
  equal(Math.round(acks?.p50Ms ?? 0), 4);
});

test('a lost message is not measured', () => {
  const times = new AppendTimes(() => 0);
  times.sent(follower, 7);
  times.lost(follower);
  times.acknowledged(follower, 7);
  equal(times.of(follower)?.take().count, 0);
});
