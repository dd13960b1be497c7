// Proves: a follower with room for one snapshot catches up although transfers overlap, stall and break.
import { test } from 'node:test';
import { checkTotals, forRuns, seedsFrom } from './runs.js';
import { noSnapshotTotals, simulateSnapshots } from './snapshot-run.js';

test('overlapping snapshots on a tight disk', async () => {
  const totals = noSnapshotTotals();
  await forRuns('node tools/sim-snapshots.js --seeds 1', seedsFrom(1, 8), (seed) => simulateSnapshots(seed, totals));
  checkTotals(totals, { overlaps: 1, stalls: 1, refusedForSpace: 1 });
});
