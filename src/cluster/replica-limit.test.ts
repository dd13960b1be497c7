// Proves: a replica is added only if every member that has run is known to allow it and one more learner.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { replicaLimitFault } from './replica-limit.js';

const member = (name: string, learnersMax: number | undefined, isLearner = false) => ({
  ...{ name, learnersMax, isLearner },
  ...{ peerUrls: ['http://new:2380'], clientUrls: name === '' ? [] : ['http://a:2379'] },
});

test('every member needs the number of replicas plus one', () => {
  equal(replicaLimitFault([member('a', 2), member('b', 9)]), undefined);
  equal(replicaLimitFault([member('a', 3), member('', undefined, true)]), undefined);
  equal(
    replicaLimitFault([member('a', 3), member('b', undefined), member('', 2, true)]),
    'another replica needs --max-learners=3 or more on every member, but b could not be asked, http://new:2380 has 2',
  );
});

test('five replicas are the limit', () => {
  const replicas = Array.from({ length: 5 }, () => member('r', 9, true));
  equal(replicaLimitFault([member('a', 9), ...replicas.slice(1)]), undefined);
  match(replicaLimitFault([member('a', 9), ...replicas]) ?? '', /at most 5 replicas/);
});
