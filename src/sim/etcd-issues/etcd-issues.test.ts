// Proves: members keep their promises in the circumstances in which etcd once broke them, and each scenario fails when
// the same mistake is planted. `docs/internals/etcd-issues.md` describes what happened, and what prevents it here.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { detectsPlant, runScenario } from '../runs/scenario.js';
import { compactions } from './compactions.js';
import { crashes } from './crashes.js';
import { leases } from './leases.js';
import { reads } from './reads.js';
import { snapshots } from './snapshots.js';
import { watches } from './watches.js';

const scenarios = [...crashes, ...compactions, ...watches, ...snapshots, ...leases, ...reads];

for (const scenario of scenarios.sort((a, b) => a.issue - b.issue)) {
  const { issue, name } = scenario;
  test(`etcd#${issue} ${name}`, () => runScenario(scenario));
  test(`etcd#${issue} fails with the mistake planted: ${name}`, async () => ok(await detectsPlant(scenario)));
}
