/**
 * Gives the same options to etcd and to Quorate, by flags, variables and files, and compares how each ends, what it
 * says, and the values that it runs with.
 *
 * `node tests/differential/configuration/run.js [--etcd PROGRAM] [--only TEXT]`: without a program, etcd is built from the module
 * that `tests/go` pins. `--only` picks the cases that contain a text.
 */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { commandOf, goProgram } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import * as tables from './cases.js';
import { outcomeOf, refusalOf } from './outcome.js';
import { fileSweep, flagSweep, variableSweep } from './sweeps.js';

const { values: options } = parseArgs({ options: { etcd: { type: 'string' }, only: { type: 'string', default: '' } } });
const work = tempDir(processScope);
const etcd = [options.etcd ?? goProgram('etcd')];
const quorate = commandOf('quorate');

/**
 * Values in the log that are not compared: about the runtime, about discovery, which has its own tests, and what etcd
 * logs wrongly ("initial-corrupt-check" is false even if the feature gate is on).
 */
const ownValues = /^(go-|node-|quorate-version$|git-sha|discovery-|initial-corrupt-check$|auto-compaction-interval$)/;

const cases = [...Object.values(tables), flagSweep(), variableSweep(), fileSweep()]
  .flat()
  .filter((given) => JSON.stringify(given).includes(options.only));
let next = 0;
let wrong = 0;
await Promise.all(Array.from({ length: availableParallelism() }, worker));
const deliberate = cases.filter(({ differs }) => differs !== undefined).length;
console.log(`${cases.length} configurations, ${deliberate} of them different on purpose; ${wrong} wrong`);
process.exit(wrong === 0 ? 0 : 1);

async function worker() {
  while (next < cases.length) {
    const number = next++;
    const given = cases[number];
    const [theirs, ours] = await Promise.all([
      outcomeOf(etcd, given, join(work, `etcd-${number}`)),
      refusalOf(given) ?? outcomeOf(quorate, given, join(work, `quorate-${number}`)),
    ]);
    const differences = differencesOf(theirs, ours);
    if (differences.length > 0 === (given.differs !== undefined)) continue;
    wrong++;
    console.log(`DIFFERENCE ${JSON.stringify(given)}`);
    for (const line of differences) console.log(`  ${line}`);
    if (differences.length === 0) console.log('  both do the same now: remove "differs" from this case');
  }
}

function differencesOf(theirs, ours) {
  const said = ['end', 'says'].filter((key) => !isDeepStrictEqual(theirs[key], ours[key]));
  const lines = said.map((key) => lineOf(key, theirs[key], ours[key]));
  // etcd gets further before it notices some faults, so its values may be the only ones.
  if (theirs.values === undefined || ours.values === undefined) return lines;
  const names = new Set([...Object.keys(theirs.values), ...Object.keys(ours.values)]);
  for (const name of names) {
    const [value, our] = [theirs.values[name], ours.values[name]];
    // etcd leaves out an empty local address.
    const isSame = isDeepStrictEqual(value, our) || (value === undefined && our === '');
    // Without `--cors`, etcd allows every origin.
    const isDefaultCors = name === 'cors' && isDeepStrictEqual([value, our], [['*'], []]);
    if (!isSame && !isDefaultCors && !ownValues.test(name)) lines.push(lineOf(name, value, our));
  }
  return lines;
}

function lineOf(what, theirs, ours) {
  return `${what}: etcd ${JSON.stringify(theirs)}, quorate ${JSON.stringify(ours)}`;
}
