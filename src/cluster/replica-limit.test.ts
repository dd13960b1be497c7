// Proves: a replica is added only if every member that has run is known to allow it and one more learner.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { checkLearnerLimit, checkReplicaLimit, limitForNewMember, unknownLimitNames } from './replica-limit.js';

const member = (name: string, learnersMax: number | undefined, isLearner = false) => ({
  ...{ name, learnersMax, isLearner },
  ...{ peerUrls: ['http://new:2380'], clientUrls: name === '' ? [] : ['http://a:2379'] },
});

test('every member needs the number of replicas plus one', () => {
  equal(checkReplicaLimit([member('a', 2), member('b', 9)]), undefined);
  equal(checkReplicaLimit([member('a', 3), member('', undefined, true)]), undefined);
  equal(
    checkReplicaLimit([member('a', 3), member('b', undefined), member('', 2, true)]),
    'another replica needs --max-learners=3 or more on every member, but b could not be asked, http://new:2380 has 2',
  );
});

test('five replicas are the limit', () => {
  const replicas = Array.from({ length: 5 }, () => member('r', 9, true));
  equal(checkReplicaLimit([member('a', 9), ...replicas.slice(1)]), undefined);
  match(checkReplicaLimit([member('a', 9), ...replicas]) ?? '', /at most 5 replicas/);
});

test('a learner is refused only for a limit that is known to be too low', () => {
  const beside = (limit: number | undefined) => [member('a', 6), member('b', limit), member('r', 6, true)];
  match(checkLearnerLimit(beside(1)) ?? '', /--max-learners=2 or more on every member, but b has 1$/);
  equal(checkLearnerLimit(beside(2)), undefined);
  equal(checkLearnerLimit(beside(undefined)), undefined);
  equal(unknownLimitNames([...beside(undefined), member('', undefined)]).join(), 'b');
});

test('a cluster with the default limit everywhere is left to refuse by itself', () => {
  equal(checkLearnerLimit([member('a', 1), member('', undefined, true)]), undefined);
  match(checkLearnerLimit([member('a', 1), member('r', undefined, true)]) ?? '', /a has 1/);
});

test('a new member gets the highest known limit, and no guess', () => {
  equal(limitForNewMember([member('a', 1), member('b', 6), member('c', undefined)]), 6);
  equal(limitForNewMember([member('c', undefined)]), undefined);
});
