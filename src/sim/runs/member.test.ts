// Proves: after any power failure or kill, a restarted member has everything that was acknowledged, nothing that was
// not requested, and the same revisions, leases and hashes as before. It also proves that the checker detects the faults
// that it is there for. `member.long.test.ts` has more runs, and the faults that take many runs to find.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberFault } from '../faults/faults.js';
import { noTotals, seedThatShows, simulate } from './member-run.js';
import { checkTotals, forRuns, seedsFrom } from './runs.js';

test('7 members survive crashes, kills and stops', async () => {
  const totals = noTotals();
  await forRuns('node tools/sim.js', seedsFrom(1, 7), (seed) => simulate(seed, totals));
  checkTotals(totals, {
    crashes: 5,
    snapshots: 10,
    segmentsBegun: 10,
    segmentsPurged: 4,
    answers: 125,
    indexesKept: 5,
  });
});

const frequent: readonly MemberFault[] = [
  'reportedBeforeDurable',
  'recordsAhead',
  'hardStateForgotten',
  'commitReportedEarly',
  'leasesLost',
  'lastEntryForgotten',
  'clockTooFast',
];

for (const fault of frequent)
  test(`the checker sees the planted fault: ${fault}`, async () =>
    ok((await seedThatShows(fault, seedsFrom(1, 40))) !== undefined));

test('the same seed gives the same run', async () => {
  const [once, again] = [noTotals(), noTotals()];
  await simulate(7, once);
  await simulate(7, again);
  equal(JSON.stringify(once), JSON.stringify(again));
});
