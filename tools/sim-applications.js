// @ts-check
/**
 * `node tools/sim-applications.js [--seed S] [--seeds N] [--planted] [--trace]`: runs the client, the recipes and the gRPC
 * proxy against a simulated cluster, and checks the properties in `src/sim/applications/properties.ts`.
 *
 * `--planted` first checks that each planted mistake is found. `--trace` prints the faults and retries of each run.
 */
import { setImmediate } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { mistakes, seedThatFinds } from '../dist/sim/applications/mistakes.js';
import { simulateApplications } from '../dist/sim/applications/random-run.js';
import { forRuns, seedsFrom } from '../dist/sim/runs/runs.js';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    planted: { type: 'boolean' },
    trace: { type: 'boolean' },
  },
});
if (![values.seed, values.seeds].every((text) => /^[1-9]\d*$/.test(text))) {
  console.error('--seed and --seeds must be positive whole numbers');
  process.exit(2);
}
const plantedSeedsMax = 200;

for (const [name, mistake] of values.planted ? Object.entries(mistakes) : []) {
  const seed = await seedThatFinds(mistake, seedsFrom(1, plantedSeedsMax));
  if (seed === undefined) throw new Error(`not found in ${plantedSeedsMax} runs: ${name}`);
  console.log(`seed ${seed} finds that ${name}`);
}

/** @type {Record<string, number>} */
const sums = {};
await forRuns(
  'node tools/sim-applications.js --trace',
  seedsFrom(Number(values.seed), Number(values.seeds)),
  async (seed) => {
    const { digest, totals } = await simulateApplications(seed, { trace: values.trace ? console.log : undefined });
    for (const [name, count] of Object.entries(totals)) sums[name] = (sums[name] ?? 0) + count;
    if (values.trace) console.log(`seed ${seed} has the digest ${digest}`);
    // Node reports an unhandled rejection only when its event loop turns.
    await setImmediate();
  },
);
console.log(`${values.seeds} seeds from ${values.seed}, no property broken`, sums);
