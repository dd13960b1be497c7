/**
 * `node tests/differential/twin/ordinary/run.js [--seed 221] [--seeds 4] [--actions 3000]`
 *
 * A Go etcd and a Quorate member get the same requests from the first put on, like those of ordinary clients, and must
 * respond alike:
 *
 *     both empty -> the actions of one seed, one after the other -> compare all data -> ...
 *                     in between: compactions, defragmentation, clean restarts and kill -9 of either or both
 *
 * Everything is drawn from the seed and happens after a number of actions, never at a time, so a seed reproduces its
 * failure.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Run } from './one-run.js';

// Seed 222 is one of those that once crashed a member by overflowing its index pages.
const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '221' },
    seeds: { type: 'string', default: '4' },
    actions: { type: 'string', default: '3000' },
  },
});
const first = Number(options.seed);
const actions = Number(options.actions);

let passed = 0;
let failed = 0;
for (let seed = first; seed < first + Number(options.seeds); seed++) {
  const dir = mkdtempSync(join(tmpdir(), `quorate-ordinary-${seed}-`));
  const run = new Run(seed, actions, dir);
  const problem = await run.play();
  console.log(`seed ${seed}: ${run.story()}, ${problem === undefined ? 'ok' : 'FAILED'}`);
  if (problem === undefined) {
    passed++;
    rmSync(dir, { recursive: true, force: true });
    continue;
  }
  failed++;
  console.log(`  ${problem.replaceAll('\n', '\n  ')}`);
  console.log(`  data and logs kept in ${dir}`);
  console.log(`  to reproduce: node tests/differential/twin/ordinary/run.js --seed ${seed} --seeds 1 --actions ${actions}`);
}
console.log(`ordinary: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
