// @ts-check
/**
 * `node tools/mutants.js`: measures the core's tests by the share of random mistakes that they catch.
 *
 *     node tools/mutants.js [--seed S] [--count N] [--checks PART]... [ID...]
 *     node tools/mutants.js --raft [NAME...]
 *
 * It draws N mutants by seed, or takes those with the given IDs. A check is a file of unit tests or a few simulator seeds.
 * `--checks` chooses those, of any folder, with PART in their command. Each check first runs without a mutant, which shows
 * that it passes, and which mutants it reaches. A mutant then meets only checks that reach it: the tests of its folder, a
 * short simulation, and the quickest other tests. Survivors do not fail the run, because many are harmless.
 *
 * `--raft` takes the faults of `mutants/raft-faults.js` instead, or those with NAME in their name. Each meets Raft's unit
 * tests, its simulation and the comparison with Go's library, and a survivor fails the run.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { MutatedBuild } from './mutants/mutated-build.js';
import { drawMutants, mutantsOf } from './mutants/mutations.js';
import { raftFaults } from './mutants/raft-faults.js';
import { compile, root } from './run.js';
import { builtPath, startsPrograms } from './test/processes.js';
import { isLong } from './test/tiers.js';

/** @import { Mutant } from './mutants/mutations.js' */
/** @import { Outcome } from './mutants/mutated-build.js' */
/** @typedef {Outcome & { command: string }} Check */

const mutatedFolders = ['member', 'repair', 'mvcc', 'lease', 'auth', 'apply', 'disk/values'];
/** Their tests cover code of the mutated folders that has no test of its own. */
const otherFolders = ['server', 'rpc', 'disk/offline', 'sim/regressions', 'sim/etcd-issues'];
const simulations = [
  ...[1, 5, 9, 13, 17, 21, 25, 29].map((seed) => `tools/sim.js cluster --seed ${seed} --seeds 4`),
  'tools/sim.js cluster --damage --seeds 10 --seconds 6',
  'tools/sim.js --seed 8 --seeds 15',
];
const raftChecks = ['tools/raft-sim.js 2000000', 'tests/differential/raft/twin.js 2000 500'];
const cpuSecondsPerMutant = { simulation: 10, otherTests: 6 };

const { values: options, positionals: ids } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: '20' },
    checks: { type: 'string', multiple: true },
    raft: { type: 'boolean', default: false },
  },
});

const mutants = options.raft ? chooseRaftFaults() : chooseMutants();
compile();
const build = new MutatedBuild(mutants);
try {
  const checks = runWithoutMutants();
  const caught = mutants.filter((mutant) => isCaught(mutant, checks));
  console.log(`caught ${caught.length} of ${mutants.length} mutants`);
  if (options.raft && caught.length < mutants.length) process.exitCode = 1;
} finally {
  build.remove();
}

function chooseMutants() {
  const all = mutatedFolders
    .flatMap(sourcesIn)
    .filter((file) => !/\.test\.ts$|\/fixtures\//.test(file))
    .flatMap((file) => mutantsOf(file, readFileSync(join(root, file), 'utf8')));
  const count = Number(options.count);
  if (!Number.isInteger(count) || count < 1) exitWith('--count must be a positive integer');
  console.log(`${all.length} mutants are possible`);
  if (ids.length === 0) return drawMutants(all, { seed: options.seed, count });
  return ids.map((id) => all.find((mutant) => mutant.id === id) ?? exitWith(`there is no mutant ${id}`));
}

function chooseRaftFaults() {
  const all = raftFaults((file) => readFileSync(join(root, file), 'utf8'));
  const chosen = all.filter(({ id }) => ids.length === 0 || ids.some((name) => id.includes(name)));
  return chosen.length > 0 ? chosen : exitWith(`there is no fault with ${ids.join(' or ')} in its name`);
}

function chooseCommands() {
  const { checks: parts } = options;
  const usualFolders = options.raft ? ['raft'] : [...mutatedFolders, ...otherFolders];
  const tests = (parts === undefined ? usualFolders : ['.'])
    .flatMap(sourcesIn)
    .filter((file) => file.endsWith('.test.ts') && !startsPrograms(file) && (parts !== undefined || !isLong(file)));
  const commands = [...tests.map(builtPath), ...(options.raft ? raftChecks : simulations)];
  return commands.filter((command) => parts?.some((part) => command.includes(part)) ?? true);
}

/** @returns {Check[]} */
function runWithoutMutants() {
  const commands = chooseCommands();
  console.log(`running ${commands.length} checks without a mutant`);
  return commands.map((command) => {
    const outcome = build.run(command.split(' '), { cpuSecondsMax: 300 });
    if (!outcome.passed) throw new Error(`${command} fails without a mutant:\n${outcome.output}`);
    return { ...outcome, command };
  });
}

/**
 * @param {Mutant} mutant
 * @param {readonly Check[]} checks
 */
function isCaught(mutant, checks) {
  const chosen = options.raft ? checks.filter(({ hits }) => mutant.id in hits) : checksFor(mutant, checks);
  for (const { command, cpuSeconds } of chosen) {
    const { passed, output } = build.run(command.split(' '), {
      mutantId: mutant.id,
      cpuSecondsMax: 5 + 3 * cpuSeconds,
    });
    if (passed) continue;
    report('caught', mutant, `${command}: ${/\w*(Error|Violation)\b.*/.exec(output)?.[0] ?? 'failed'}`);
    return true;
  }
  report('SURVIVED', mutant, chosen.length === 0 ? 'no check reaches it' : `passed ${chosen.length} checks`);
  return false;
}

/**
 * @param {Mutant} mutant
 * @param {readonly Check[]} checks
 */
function checksFor({ id, file }, checks) {
  /** @type {(check: Check) => number} */
  const hitsPerSecond = ({ hits, cpuSeconds }) => (hits[id] ?? 0) / cpuSeconds;
  /** @type {(check: Check) => number} Counts the leading characters that a test's path shares with the mutant's. */
  const nearness = ({ command }) => [...command].findIndex((character, at) => character !== builtPath(file)[at]);
  const reaching = checks
    .filter((check) => hitsPerSecond(check) > 0)
    .sort((a, b) => hitsPerSecond(b) - hitsPerSecond(a));
  const folder = mutatedFolders.find((each) => file.startsWith(`src/${each}/`));
  const own = reaching.filter(({ command }) => command.startsWith(`dist/${folder}/`));
  const simulated = reaching.filter(({ command }) => simulations.includes(command));
  const others = reaching.filter((check) => !own.includes(check) && !simulated.includes(check));
  return [
    ...own.sort((a, b) => nearness(b) - nearness(a)),
    ...firstFor(cpuSecondsPerMutant.simulation, simulated),
    ...firstFor(cpuSecondsPerMutant.otherTests, others),
  ];
}

/**
 * Returns the checks that start within `cpuSeconds`, if they run in this order.
 *
 * @param {number} cpuSeconds
 * @param {readonly Check[]} checks
 */
function firstFor(cpuSeconds, checks) {
  return checks.filter((_, at) => checks.slice(0, at).reduce((sum, check) => sum + check.cpuSeconds, 0) < cpuSeconds);
}

/**
 * @param {string} result
 * @param {Mutant} mutant
 * @param {string} reason
 */
function report(result, { id, file, line, kind, original, replacement }, reason) {
  const change = replacement === '' ? original : `${original}  ->  ${replacement}`;
  const details = [change, reason].map((text) => `    ${text.replace(/\s*\n\s*/g, ' ').slice(0, 240)}`);
  console.log([`${result} ${id} ${file}:${line}: ${kind}`, ...details].join('\n'));
}

/** @param {string} folder */
function sourcesIn(folder) {
  return readdirSync(join(root, 'src', folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => join('src', folder, path))
    .sort();
}

/**
 * @param {string} message
 * @returns {never}
 */
function exitWith(message) {
  console.error(message);
  process.exit(2);
}
