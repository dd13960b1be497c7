// @ts-check
/**
 * Simulates clusters whose operator wipes, restores, swaps and clones volumes.
 *
 *     node tools/sim-mistakes.js [--seeds 200] [--seed 1]
 */
import { parseArgs } from 'node:util';
import { noMistakeTotals, simulateMistakes } from '../dist/sim/runs/mistake-run.js';
import { seedsFrom } from '../dist/sim/runs/runs.js';

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '200' }, seed: { type: 'string', default: '1' } },
});
const [first, seeds] = [Number(values.seed), Number(values.seeds)];
if (![first, seeds].every(Number.isInteger) || seeds < 1) throw new Error('--seed and --seeds take whole numbers');

let failed = 0;
const totals = noMistakeTotals();
for (const seed of seedsFrom(first, seeds)) {
  await simulateMistakes(seed, totals).catch((cause) => {
    failed++;
    console.log(`node tools/sim-mistakes.js --seeds 1 --seed ${seed}:`, seeds === 1 ? cause : String(cause));
  });
}
console.log(`${seeds} seeds, ${failed} failed`, totals);
process.exitCode = failed === 0 ? 0 : 1;
