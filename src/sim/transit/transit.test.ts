// Proves: a member keeps the contract of its budget for bytes in transit, and a seed replays exactly.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { checkTotals, forRuns, seedsFrom } from '../runs/runs.js';
import { noTransitTotals } from './totals.js';
import { simulateTransit } from './transit-run.js';

test('a small budget keeps its contract', async () => {
  const totals = noTransitTotals();
  await forRuns('node tools/sim-transit.js --seeds 1', seedsFrom(1, 4), (seed) => simulateTransit(seed, totals));
  checkTotals(totals, {
    smallCalls: 100,
    requestWaits: 10,
    responseWaits: 10,
    eventsGivenWay: 1,
    rereadsInMessage: 10,
    refusals: 1,
    narrowings: 1,
    tightPolls: 1,
  });
});

test('a seed replays exactly', async () => {
  const [first, again] = [noTransitTotals(), noTransitTotals()];
  for (const totals of [first, again]) await simulateTransit(3, totals);
  deepEqual(again, first);
});
