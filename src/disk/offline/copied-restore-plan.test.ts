// Proves: whatever a copy has left, a start keeps only a state that belongs to the restored log, and never goes on with
// old data behind a log that no member has used.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type CopiedRestoreFacts, planCopiedRestore } from './copied-restore-plan.js';

const restoredIndex = 3;
const indexes = [undefined, 0, restoredIndex, 5, 900];
const both = [false, true];

function* allFacts(): Generator<CopiedRestoreFacts> {
  for (const later of ['none', 'continuing', 'foreign'] as const)
    for (const [isUnused, isByEtcd] of both.flatMap((one) => both.map((other) => [one, other] as const)))
      for (const [database, values] of indexes.flatMap((one) => indexes.map((other) => [one, other] as const)))
        for (const hasEtcdOriginal of both) {
          const segment = { restoredIndex, lastIndex: isUnused ? restoredIndex : 6, isUnused, isByEtcd, later };
          yield { segment, database, values, hasEtcdOriginal, isSnapshotFile: false };
        }
}

test('the state that is kept belongs to the log, and a log with foreign segments is refused', () => {
  for (const facts of allFacts()) {
    const [plan, { segment }] = [planCopiedRestore(facts), facts];
    const reason = JSON.stringify(facts);
    const hasMovedOn = !segment.isUnused && [facts.database, facts.values].every((index = 900) => index === 900);
    if (segment.later === 'foreign' && !hasMovedOn) deepEqual(plan, { do: 'refuse', reason: 'mixedLog' }, reason);
    else if (segment.later !== 'none') equal(plan.do, 'nothing', reason);
    if (plan.do === 'keep')
      ok((facts[plan.state] ?? 0) >= restoredIndex && (facts[plan.state] ?? 0) <= segment.lastIndex, reason);
    if (plan.do === 'nothing' && segment.later === 'none' && segment.isUnused)
      ok(Math.max(facts.database ?? 0, facts.values ?? 0) <= restoredIndex, reason);
  }
});

test('of two states that fit, the one of the tool that wrote the log is kept', () => {
  const segment = { restoredIndex, lastIndex: restoredIndex, isUnused: true, later: 'none' } as const;
  const facts = { database: restoredIndex, values: restoredIndex, hasEtcdOriginal: false, isSnapshotFile: false };
  const planFor = (isByEtcd: boolean, more = {}) =>
    planCopiedRestore({ ...facts, ...more, segment: { ...segment, isByEtcd } });
  deepEqual(planFor(true), { do: 'keep', state: 'database' });
  deepEqual(planFor(false), { do: 'keep', state: 'values' });
  equal(planFor(false, { hasEtcdOriginal: true }).do, 'nothing');
  equal(planFor(false, { database: 900, isSnapshotFile: true }).do, 'nothing');
});
