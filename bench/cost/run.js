// @ts-check
/**
 * `npm run bench:cost`: counts the instructions, system calls and allocated bytes of fixed scenarios. It needs Linux and
 * Valgrind, but no quiet machine. `docs/internals/cost.md` has the method.
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { root } from '../../tests/harness/programs.js';
import { lastRelease } from '../../tests/harness/releases.js';
import { buildOf, instructionsOf, measure, runs } from './measure.js';
import { unexplainedRise } from './rises.js';

/** @import { Cost } from './measure.js' */

const usage = `usage: npm run bench:cost -- [${Object.keys(runs).join('|')}]... [--before COMMIT | --check] [--top N]
  --before COMMIT  compare with that commit, and list the functions that differ most
  --check          compare with the last release, and fail if a scenario has risen without a reason in rises.js
  --top N          the number of functions to list for each scenario (default 10)`;

/** @type {(message: string) => never} */
function refuse(message) {
  console.error(message);
  process.exit(2);
}

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: { before: { type: 'string' }, check: { type: 'boolean' }, top: { type: 'string', default: '10' } },
    });
  } catch {
    return refuse(usage);
  }
}

const { values, positionals } = readArguments();
if (
  !positionals.every((name) => Object.hasOwn(runs, name)) ||
  !/^\d+$/.test(values.top) ||
  (values.check && values.before)
)
  refuse(usage);
if (spawnSync('valgrind', ['--version']).status !== 0) refuse('this needs valgrind on the PATH');

const commit = values.check ? lastRelease.commit : values.before;
const oldBuild =
  commit === undefined ? undefined : (buildOf(commit) ?? refuse(`${commit} is no commit of this repository`));
const counts = { passed: 0, failed: 0 };
for (const run of positionals.length > 0 ? positionals : Object.keys(runs)) {
  const before = oldBuild === undefined ? {} : await measure(oldBuild, run);
  for (const [name, cost] of Object.entries(await measure(root, run))) {
    const old = before[name];
    print(name, cost, old);
    if (!values.check || old === undefined) continue;
    const fault = unexplainedRise({
      since: String(commit),
      scenario: name,
      percent: 100 * (instructionsOf(cost) / instructionsOf(old) - 1),
    });
    if (fault !== undefined) console.log(`FAILED: ${fault}`);
    counts[fault === undefined ? 'passed' : 'failed']++;
  }
}
if (values.check) console.log(`cost: ${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);

/** @type {(name: string, cost: Cost, old: Cost | undefined) => void} */
function print(name, cost, old) {
  const number = (/** @type {number} */ value) =>
    value.toLocaleString('en-US', { maximumFractionDigits: Math.abs(value) < 100 ? 2 : 0 });
  /** @type {(label: string, of: (cost: Cost) => number) => void} */
  const line = (label, of) => {
    const change =
      old && of(old) > 0 ? `  was ${number(of(old))} (${(100 * (of(cost) / of(old) - 1)).toFixed(2)} %)` : '';
    console.log(`  ${number(of(cost)).padStart(13)}  ${label}${change}`);
  };
  console.log(name);
  line('instructions', instructionsOf);
  line(
    `${cost.isWarm ? 'more' : 'of them'} for compiling and collecting garbage`,
    (each) => (each.compiling + each.collecting) / each.requests,
  );
  line('system calls', (each) => each.systemCalls / each.requests);
  line('bytes allocated', (each) => each.allocatedBytes / each.requests);
  const shares = Object.keys({ ...old?.functions, ...cost.functions }).map((each) => ({
    each,
    instructions: ((cost.functions[each] ?? 0) - (old?.functions[each] ?? 0)) / cost.requests,
  }));
  shares.sort((a, b) => Math.abs(b.instructions) - Math.abs(a.instructions));
  for (const { each, instructions } of shares.slice(0, Number(values.top)))
    console.log(`      ${`${old && instructions > 0 ? '+' : ''}${number(instructions)}`.padStart(13)}  ${each}`);
}
