// Proves: whatever the preferred voter does, it gets the leadership only after it was healthy for a whole wait, and
// seldom; and it does get it once it stays healthy.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { afterAttempt, afterElection, decideTransfer, newPreference, waitMsOf } from './preference.js';

const [own, preferred, best] = [1n, 2n, 3n] as [MemberId, MemberId, MemberId];
const [second, minute, hour] = [1000, 60_000, 3_600_000];
const never = Number.NEGATIVE_INFINITY;
const healthy = (id: MemberId) => ({ id, priority: Number(id), isHealthy: true, reachesLearners: true });

/** The seconds of the transfers. A preferred voter that leads loses the leadership at its next fault. */
function transfersOf(untilMs: number, isHealthy: (nowMs: number, ledMs: number) => boolean): number[] {
  let preference = afterElection(newPreference(30 * second), { id: own, sinceMs: 0, priority: 0 });
  const transfers: number[] = [];
  for (let nowMs = 0; nowMs < untilMs; nowMs += second) {
    const { leader } = preference;
    if (leader.id === preferred) {
      if (!isHealthy(nowMs, nowMs - leader.sinceMs))
        preference = afterElection(preference, { id: own, sinceMs: nowMs, priority: 0 });
      continue;
    }
    const candidates = [{ ...healthy(preferred), isHealthy: isHealthy(nowMs, 0) }];
    const decision = decideTransfer(preference, { nowMs, candidates, manualMoveMs: never });
    preference = decision.preference;
    if (decision.to === undefined) continue;
    transfers.push(nowMs / second);
    preference = afterElection(preference, { id: preferred, sinceMs: nowMs, priority: 1 });
  }
  return transfers;
}

test('a fault that repeats ends the transfers once the wait is longer than its period', () => {
  const countOf = (periodMs: number) => transfersOf(24 * hour, (nowMs) => nowMs % periodMs !== 0).length;
  deepEqual([20 * second, minute, 5 * minute, hour].map(countOf), [0, 1, 2, 4]);
});

test('a voter that fails only while it leads gets the leadership after pauses that grow fourfold', () => {
  deepEqual(
    transfersOf(hour, (_, ledMs) => ledMs < 2 * second),
    [30, 153, 636, 2559],
  );
});

test('random faults cause at most six transfers in a day, each after a healthy half minute', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const oneIn = random.pick([10, 100, 1000, 10_000]);
    const faults = Array.from({ length: 24 * 3600 }, () => random.oneIn(oneIn));
    const transfers = transfersOf(24 * hour, (nowMs) => faults[nowMs / second] === false);
    ok(transfers.length <= 6, `seed ${seed}: ${transfers}`);
    for (const at of transfers) ok(!faults.slice(at - 30, at + 1).includes(true), `seed ${seed}: ${at}`);
  }
});

test('the wait ends at a day, and a voter that has led for a day starts afresh', () => {
  let preference = newPreference(30 * second);
  for (let attempts = 0; attempts < 1000; attempts++) preference = afterAttempt(preference, preferred);
  equal(waitMsOf(preference, preferred), 24 * hour);
  preference = afterElection(preference, { id: preferred, sinceMs: 0, priority: 1 });
  preference = afterElection(preference, { id: own, sinceMs: 24 * hour, priority: 0 });
  equal(waitMsOf(preference, preferred), 30 * second);
});

test("the highest priority that is ready wins, but not before the operator's choice has stood for an hour", () => {
  const candidates = [healthy(preferred), healthy(best)];
  const { preference } = decideTransfer(newPreference(30 * second), { nowMs: 0, candidates, manualMoveMs: 0 });
  const toAt = (nowMs: number, seen = candidates) =>
    decideTransfer(preference, { nowMs, candidates: seen, manualMoveMs: 0 }).to;
  deepEqual([toAt(hour - 1), toAt(hour)], [undefined, best]);
  equal(toAt(hour, [healthy(preferred), { ...healthy(best), reachesLearners: false }]), preferred);
});

test('changes of leader among voters of equal priority make no wait longer', () => {
  let preference = newPreference(30 * second);
  for (const id of [preferred, best, preferred, best, preferred])
    preference = afterElection(preference, { id, sinceMs: 0, priority: 1 });
  preference = afterElection(preference, { id: own, sinceMs: 0, priority: 0 });
  deepEqual([waitMsOf(preference, preferred), waitMsOf(preference, best)], [30 * second, 30 * second]);
});
