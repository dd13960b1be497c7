// Proves: `member drain` allows a stop only if the voters that can be relied on are still a quorum.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type StopCheckMember, whyNeeded } from './stop-check.js';

const state = { hasLeader: true, behindEntries: 0, isDrained: false };
const voter: StopCheckMember = { name: 'm', isLearner: false, state };
const learner = { ...voter, isLearner: true };

test('three voters can spare one, and five a second', () => {
  equal(whyNeeded(voter, [voter, voter]), undefined);
  equal(whyNeeded(voter, [voter, voter, voter, { ...voter, state: undefined }]), undefined);
});

test('a learner is never needed, and never helps', () => {
  equal(whyNeeded(learner, [{ ...voter, state: undefined }]), undefined);
  equal(whyNeeded(voter, [voter, learner]), 'the quorum is 2 of 2 voters, and 1 would be left');
  equal(whyNeeded(voter, []), 'the quorum is 1 of 1 voters, and 0 would be left');
});

test('a voter that is down, leaderless, far behind or drained does not count', () => {
  const reasonWith = (other: StopCheckMember['state']) => whyNeeded(voter, [voter, { ...voter, state: other }]) ?? '';
  match(reasonWith(undefined), /m does not respond/);
  match(reasonWith({ ...state, hasLeader: false }), /m has no leader/);
  match(reasonWith({ ...state, behindEntries: 9000 }), /m is 9000 entries behind/);
  match(reasonWith({ ...state, isDrained: true }), /m is drained too/);
});
