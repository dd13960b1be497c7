// Proves: a member counts as a voter for /readyz only once its own list of members says so.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Assembled } from '../member/assembly.js';
import { MemberProbe } from './member-probe.js';

function isLearner(isListed: boolean): boolean {
  const members = { member: () => (isListed ? {} : undefined) };
  const assembled = { member: { memberId: 1n, onTick() {} }, events: { isLearner: false }, members };
  return new MemberProbe(assembled as unknown as Assembled).isLearner();
}

test('a member that has joined and still replays the log has no vote', () => {
  equal(isLearner(false), true);
  equal(isLearner(true), false);
});
