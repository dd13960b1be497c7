// Proves: members keep their promises in the circumstances in which etcd once broke them, and each scenario fails when
// the same mistake is planted. `docs/etcd-issues.md` describes what happened, and what prevents it here.
import { throws } from 'node:assert/strict';
import { test } from 'node:test';
import type { Scenario } from '../scenario.js';
import { Stage, type StageFault } from '../stage.js';
import { compactions } from './compactions.js';
import { crashes } from './crashes.js';
import { leases } from './leases.js';
import { reads } from './reads.js';
import { snapshots } from './snapshots.js';
import { watches } from './watches.js';

const seeds = [1, 2];

function run({ stage: options = {}, play }: Scenario, seed: number, fault: StageFault): void {
  const stage = new Stage(seed, options, fault);
  play(stage);
  stage.end();
}

const scenarios = [...crashes, ...compactions, ...watches, ...snapshots, ...leases, ...reads];

for (const scenario of scenarios.sort((a, b) => a.issue - b.issue)) {
  const { issue, holds, fault, seen } = scenario;
  test(`etcd#${issue} ${holds}`, () => {
    for (const seed of seeds) run(scenario, seed, 'none');
  });
  test(`etcd#${issue} fails with the mistake planted: ${holds}`, () => {
    const planted = () => {
      for (const seed of seeds) run(scenario, seed, fault);
    };
    throws(planted, seen);
  });
}
