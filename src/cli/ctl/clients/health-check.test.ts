// Proves: `member drain` allows a stop only if the other voters are a working quorum, and no watch is moved while an
// unhealthy voter could accept it.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type ExaminedMember, whyNeeded, whyUnsafeToMove } from './health-check.js';

const voter = (id: string, fields: Partial<ExaminedMember> = {}): ExaminedMember => ({
  ...{ id, name: id, isLearner: false, responds: true, problem: undefined, isDrained: false, unreached: [] },
  ...fields,
});
const [a, b, c, d] = [voter('a'), voter('b'), voter('c'), voter('d')];
const down = voter('e', { responds: false, problem: 'does not respond' });
const stalled = voter('e', { problem: 'has stalled' });

test('three voters can spare one, and five a second that is down', () => {
  equal(whyNeeded('a', [a, b, c]), undefined);
  equal(whyNeeded('a', [a, { ...b, unreached: ['e', 'a'] }, c, d, down]), undefined);
  equal(whyNeeded('e', [a, b, stalled]), undefined);
});

test('one or two voters can spare none', () => {
  equal(whyNeeded('a', [a, b]), 'the quorum is 2 of 2 voters, and 1 would be left');
  equal(whyNeeded('a', [a]), 'the quorum is 1 of 1 voters, and 0 would be left');
});

test('a voter that is down, unhealthy or drained does not count', () => {
  match(whyNeeded('a', [a, b, down]) ?? '', /1 would be left; e does not respond/);
  match(whyNeeded('a', [a, b, stalled]) ?? '', /1 would be left; e has stalled/);
  match(whyNeeded('a', [a, b, { ...c, isDrained: true }]) ?? '', /1 would be left; c is drained too/);
});

test('the voters that are left must reach each other', () => {
  equal(whyNeeded('a', [a, b, { ...c, unreached: ['b'] }]), 'c cannot reach b');
});

test('an unhealthy voter that accepts clients prevents every move, also from a learner', () => {
  const voters = [a, b, c, d, stalled];
  for (const reason of [whyUnsafeToMove(voters), whyNeeded('a', voters), whyNeeded('learner', voters)])
    match(reason ?? '', /cannot serve it: e has stalled/);
  equal(whyUnsafeToMove([a, { ...b, isDrained: true }, down]), undefined);
  equal(whyNeeded('learner', [a, b, down]), undefined);
});

test('a learner never helps the quorum, and one that rejects watches prevents moves', () => {
  const [replica, learner] = [
    voter('r', { isLearner: true }),
    voter('l', { isLearner: true, problem: 'is a learner' }),
  ];
  match(whyNeeded('a', [a, b, replica]) ?? '', /the quorum is 2 of 2 voters/);
  match(whyNeeded('a', [a, b, c, learner]) ?? '', /l is a learner/);
  equal(whyNeeded('a', [a, b, c, replica]), undefined);
  equal(whyNeeded('l', [a, learner]), undefined);
});
