// @ts-check
/**
 * Fuzzes the parsers. See docs/internals/fault-testing.md.
 *
 *     node tests/chaos/fuzz/run.js [--inputs 1000000] [--seed 2] [--untimed] [PREFIX...]
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { quoteBytes } from '../../../dist/base/text/go-text.js';
import { root } from '../../harness/programs.js';
import { supervise } from './supervise.js';

const { values, positionals } = parseArgs({
  options: {
    inputs: { type: 'string', default: '4000' },
    seed: { type: 'string', default: '1' },
    untimed: { type: 'boolean' },
  },
  allowPositionals: true,
});
const [inputs, seed] = [Number(values.inputs), Number(values.seed)];
if (![inputs, seed].every((number) => Number.isSafeInteger(number) && number >= 0)) {
  console.error('--inputs and --seed take whole numbers');
  process.exit(2);
}
const prefixes = positionals.length > 0 ? positionals : [''];
const shownBytes = 300;
let [passed, failed, beganMs] = [0, 0, performance.now()];

/** @type {(name: string, outcome: import('./engine.js').Outcome) => void} */
function report(name, { inputs, accepted, slowestMs, finding }) {
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  beganMs = performance.now();
  if (finding === undefined) {
    const share = Math.round((100 * accepted) / Math.max(inputs, 1));
    const figures = `${inputs} inputs, ${share}% accepted, none slower than ${Math.ceil(slowestMs)} ms`;
    console.log(`${seconds.padStart(6)} s  ${name}: ${figures}`);
    passed++;
    return;
  }
  const folder = join(root, 'tmp', 'fuzz', name);
  const path = join(folder, `seed-${seed}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(path, finding.input);
  console.log(`\nFAILED ${name}, with seed ${seed}, after ${inputs} inputs\n${finding.error}`);
  console.log(
    `${relative('.', path)} (${finding.input.length} bytes): ${quoteBytes(finding.input.subarray(0, shownBytes))}\n`,
  );
  failed++;
}

const folder = new URL('./targets/', import.meta.url);
for (const file of readdirSync(folder).sort())
  await supervise({ module: new URL(file, folder).href, prefixes, seed, inputs, isTimed: !values.untimed }, report);
if (passed + failed === 0) console.error(`no target begins with ${prefixes.join(' or ')}`);
console.log(`\ntests: ${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 || passed === 0 ? 1 : 0;
