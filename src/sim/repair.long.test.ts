// Proves: members with damaged disks repair themselves while every rule holds. `cluster.long.test.ts` plants mistakes
// into the repair, and `node tools/sim.js cluster --damage` runs for as long as you like.
import { test } from 'node:test';
import { noRepairTotals, simulateDamage } from './cluster-run.js';
import { checkTotals, forRuns, seedsFrom } from './runs.js';

test('clusters keep their rules while disks are damaged, and recover', () => {
  const totals = noRepairTotals();
  const command = 'node tools/sim.js cluster --damage --seconds 15';
  forRuns(command, seedsFrom(1, 20), (seed) => simulateDamage(seed, totals, 'none', 15_000));
  checkTotals(totals, { repaired: 20, damagedValues: 5, damagedLogs: 5, damagedDuringRepair: 2, damagedTwo: 1 });
});
