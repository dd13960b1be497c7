// Proves: whatever keeps a member from committing counts the same for a voter and for a learner to be promoted, and a
// cluster that already needs a full voter can still change its members.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import type { SurveyResult } from '../peers/survey.js';
import { blockingMembers } from './quorum-check.js';

const ids = (numbers: readonly number[]) => numbers.map((n) => BigInt(n) as MemberId);
type States = Record<number, Partial<SurveyResult> | 'away'>;

/** Member 1 leads. A member in `after` that is not in `before` is promoted, unless it is 9, which is new. */
function unfit(before: number[], after: number[], states: States): number[] {
  const survey = new Map<MemberId, SurveyResult>();
  for (const n of [...before, ...after]) {
    const state = states[n];
    if (state !== 'away' && n !== 9)
      survey.set(BigInt(n) as MemberId, { state: { kind: 'etcd' }, isHealthy: true, ...state });
  }
  const [promoted] = ids(after.filter((n) => n !== 9 && !before.includes(n)));
  const facts = { votersBefore: ids(before), votersAfter: ids(after), promoted, leader: 1n as MemberId, survey };
  return blockingMembers(facts).map(Number);
}

const faults: Record<string, States> = {
  'is unhealthy': { 2: { isHealthy: false } },
  'is full': { 2: { isFull: true } },
  'has just started': { 2: { isStarting: true } },
  'needs a snapshot': { 1: { needingSnapshot: ['2'] } },
};

for (const [name, states] of Object.entries(faults))
  test(`no change makes the quorum need a member that ${name}`, () => {
    deepEqual(unfit([1], [1, 2], states), [2]);
    deepEqual(unfit([1, 2, 3], [1, 2], states), [2]);
    deepEqual(unfit([1, 2, 3], [1, 2, 3, 9], states), [2]);
    deepEqual(unfit([1, 2, 3], [1, 3], states), []);
    deepEqual(unfit([1, 3], [1, 2, 3], states), []);
  });

test('a single voter can add a second one, but cannot promote a learner that has stopped', () => {
  deepEqual(unfit([1], [1, 9], {}), []);
  deepEqual(unfit([1], [1, 2], { 2: 'away' }), [2]);
});

test('a quorum that needs a full voter can drop a dead one, and promote a learner that has room', () => {
  const full = { isFull: true };
  deepEqual(unfit([1, 2, 3], [1, 2], { 2: full, 3: 'away' }), []);
  deepEqual(unfit([1], [1, 2], { 1: full }), []);
  deepEqual(unfit([1], [1, 2], { 1: full, 2: full }), [2]);
});
