// @ts-check
/**
 * Runs the simulation of continuous backups. See docs/internals/decisions/backups.md.
 *
 *     node tools/sim-backups.js [--seeds 5000] [--first 1] [--trace]
 */
import { parseArgs } from 'node:util';
import { simulateBackups } from '../dist/backup/fixtures/simulation/run.js';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '5000' },
    first: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
  },
});
const [first, seeds] = [Number(values.first), Number(values.seeds)];
if (!Number.isInteger(first) || !(seeds >= 1)) throw new Error('--first and --seeds take whole numbers');

let [exact, refused, failed] = [0, 0, 0];
for (let seed = first; seed < first + seeds; seed++) {
  try {
    const counts = await simulateBackups(seed, { trace: values.trace ? console.log : undefined });
    exact += counts.exact;
    refused += counts.refused;
  } catch (cause) {
    failed++;
    console.log(`seed ${seed}:`, values.trace ? cause : String(cause).replace(/\s+/g, ' ').slice(0, 300));
  }
}
console.log(`${seeds} seeds, ${failed} failed: ${exact} restores were exact, and ${refused} were refused`);
process.exitCode = failed === 0 ? 0 : 1;
