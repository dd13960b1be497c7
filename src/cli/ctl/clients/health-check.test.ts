// Proves: `member drain` allows a stop only if the other voters are a working quorum, and `rebalance` needs them all.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type CheckedMember, whyNeeded, whyStillNeeded, whyUnsafeToMove } from './health-check.js';

const status = { leader: 'a', term: 2, behindEntries: 0 };
const summary = { isDrained: false, problem: null, unreached: [], needingSnapshot: [] };
const voter = (id: string, fields: Partial<CheckedMember> = {}): CheckedMember => ({
  ...{ id, name: id, isLearner: false, status, summary },
  ...fields,
});
const [a, b, c] = [voter('a'), voter('b'), voter('c')];

test('three voters can spare one, and five a second', () => {
  equal(whyNeeded('c', [a, b, c]), undefined);
  equal(whyNeeded('c', [a, b, c, voter('d'), voter('e', { status: undefined })]), undefined);
  equal(whyNeeded('c', [voter('a', { summary: undefined }), voter('b', { summary: undefined }), c]), undefined);
});

test('a learner is never needed, and never helps', () => {
  const learner = voter('l', { isLearner: true });
  equal(whyNeeded('l', [voter('a', { status: undefined }), learner]), undefined);
  equal(whyNeeded('b', [a, b, learner]), 'the quorum is 2 of 2 voters, and 1 would be left');
  equal(whyNeeded('a', [a]), 'the quorum is 1 of 1 voters, and 0 would be left');
  equal(whyUnsafeToMove([a, b, c, { ...learner, status: undefined }]), undefined);
});

const faults: Record<string, readonly [leader: Partial<CheckedMember>, follower: Partial<CheckedMember>]> = {
  'b does not respond': [{}, { status: undefined }],
  'b has no leader': [{}, { status: { ...status, leader: '' } }],
  'b is 9000 entries behind': [{}, { status: { ...status, behindEntries: 9000 } }],
  'b has stalled': [{}, { summary: { ...summary, problem: 'has stalled' } }],
  'b needs a snapshot': [{ summary: { ...summary, needingSnapshot: ['b'] } }, {}],
  'b is not connected to the leader, a': [{}, { status: { ...status, leader: 'c', term: 1 } }],
  'b is not connected to the leader': [{}, { status: { ...status, leader: 'b', term: 1 } }],
  'b is not connected to': [{ summary: { ...summary, unreached: ['b'] } }, {}],
  'b is not connected': [{}, { summary: { ...summary, unreached: ['a'] } }],
};

test('a voter that does not keep up with the leader prevents a stop and a rebalance', () => {
  for (const [reason, [leader, follower]] of Object.entries(faults)) {
    const all = [voter('a', leader), voter('b', follower), c];
    for (const found of [whyNeeded('c', all), whyUnsafeToMove(all)]) match(found ?? '', new RegExp(reason));
  }
});

test('a drained voter prevents a stop, but no rebalance', () => {
  const all = [a, voter('b', { summary: { ...summary, isDrained: true } }), c];
  match(whyNeeded('c', all) ?? '', /b is drained too/);
  equal(whyUnsafeToMove(all), undefined);
});

test('a member that still leads must not be stopped', () => {
  equal(whyNeeded('a', [a, b, c]), undefined);
  match(whyStillNeeded('a', [a, b, c]) ?? '', /it still leads/);
});
