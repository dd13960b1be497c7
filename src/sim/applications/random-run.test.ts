// Proves: the client, the recipes and the proxy keep their properties under random faults, and a seed replays exactly.
import { deepEqual, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { checkTotals, forRuns, seedsFrom } from '../runs/runs.js';
import { simulateApplications } from './random-run.js';

test('applications keep their properties', async () => {
  const sums = { steps: 0, faults: 0 };
  await forRuns('node tools/sim-applications.js', seedsFrom(1, 12), async (seed) => {
    const { totals } = await simulateApplications(seed);
    sums.steps += totals.steps;
    sums.faults += totals.faults;
  });
  checkTotals(sums, { steps: 200, faults: 15 });
});

test('a seed sends the same bytes at the same times', async () => {
  const run = (seed: number) => simulateApplications(seed, { workload: 'queues' });
  const [first, other, again] = [await run(3), await run(4), await run(3)];
  deepEqual(again, first);
  notEqual(other.digest, first.digest);
});
