// Proves: a learner that lags neither hides a later difference between voters, nor loses its own objection.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { addLaggingLearners } from './evidence.js';

const hashed = (hashes: readonly number[]) =>
  hashes.map((hash, i) => ({ id: BigInt(i + 1) as MemberId, revision: 1, hash }));
/** The third peer is a learner. */
const merged = (early: number[], late: number[]) =>
  addLaggingLearners(hashed(early), hashed(late), (id) => id === 3n).map(({ hash }) => hash);

test('a lagging learner is compared at an early revision, and the voters at theirs', () => {
  deepEqual(merged([1, 1, 1], [5, 5]), [5, 5, 5]);
  deepEqual(merged([1, 1, 1], [5, 6]), [5, 6]);
  deepEqual(merged([1, 1, 2], [5, 5]), [5, 5, 2]);
  deepEqual(merged([1, 1, 1], [5]), [5, 5], 'a voter without a late hash has none');
});
