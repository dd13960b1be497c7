// Proves: learners have no say in which of two clusters is the real one.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { clustersOf } from './groups.js';

test('a restored voter comes before the replicas of the old cluster', () => {
  const [voter, replica] = [
    { clusterId: 2, isLearner: false },
    { clusterId: 1, isLearner: true },
  ];
  deepEqual(clustersOf([replica, replica, voter]), [[voter], [replica, replica]]);
});
