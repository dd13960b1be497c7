// Proves: images of the disks reveal a missing sync in a run in which the power never fails.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { firstDetectingSeed } from '../faults/detection.js';
import type { MemberFault } from '../faults/faults.js';
import { SimCluster } from '../runs/cluster.js';
import { planOf } from '../runs/profiles.js';
import { seedsFrom } from '../runs/runs.js';

const violations = {
  reportedBeforeDurable: /^disk of member .*: the log has .* was durable/,
  catalogNotSynced:
    /^disk of member .*(the values are at entry \d+, and \d+ was durable|does not match with snapshot|\/catalog: bytes \d+ to \d+ are missing)/,
  valuesNotSynced: /^disk of member .*\.values: bytes \d+ to \d+ are/,
} satisfies Partial<Record<MemberFault, RegExp>>;

for (const [fault, violation] of Object.entries(violations))
  test(`an image shows the planted fault: ${fault}`, async () => {
    const run = async (seed: number) => {
      const plan = { ...planOf(seed, 'contention'), founders: 1, faults: [], workloads: [] };
      const cluster = new SimCluster(seed, plan, fault as MemberFault);
      await cluster.run(2000);
      await cluster.images.check();
    };
    ok((await firstDetectingSeed([violation], seedsFrom(1, 20), run)) !== undefined);
  });
