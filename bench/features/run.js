// @ts-check
/**
 * Measures every feature beside etcd, and prints the CPU time and the peak memory as ratios, worst first. It needs Linux
 * and GNU time. `docs/reference/performance.md` describes the method.
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { root } from '../../tests/harness/programs.js';
import { withScope } from '../../tests/harness/scope.js';
import { buildOf } from '../cost/measure.js';
import { drawGroups } from './rows.js';
import { startStage } from './stages.js';
import { lineOf, tableOf } from './table.js';

/**
 * @import { System } from './stages.js'
 * @import { Result } from './table.js'
 */

const usage = `usage: npm run bench:features -- [--seed N] [--only REGEXP] [--before COMMIT] [--list]

  --seed     draws the sizes; by default, a fresh one
  --only     runs the rows whose names match
  --before   also measures the build of this commit
  --list     prints the names of the rows`;

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: String(randomInt(1e6)) },
    only: { type: 'string', default: '' },
    before: { type: 'string' },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});

/** @type {(message: string, code: number) => never} */
function exit(message, code) {
  (code === 0 ? console.log : console.error)(message);
  process.exit(code);
}

if (options.help) exit(usage, 0);
if (!/^\d+$/.test(options.seed)) exit('--seed must be a whole number', 2);
const only = new RegExp(options.only);
const groups = drawGroups(Number(options.seed))
  .map(({ rows, ...stage }) => ({ stage, rows: Object.entries(rows).filter(([name]) => only.test(name)) }))
  .filter(({ rows }) => rows.length > 0);
if (groups.length === 0) exit(`no row matches ${options.only}`, 2);
if (options.list) exit(groups.flatMap(({ rows }) => rows.map(([name]) => name)).join('\n'), 0);

/** @type {(name: string, build: string, suffix: string) => System} */
const quorate = (name, build, suffix) => ({
  name,
  build,
  program: (program) => program.replace(/^etcd(-[\d.]+$)?/, 'quorate') + suffix,
});

/** @type {System[]} */
const systems = [{ name: 'etcd', program: (program) => program }, quorate('Quorate', root, '')];
if (options.before !== undefined) {
  const build = buildOf(options.before) ?? exit(`no such commit: ${options.before}`, 2);
  systems.push(quorate(options.before, build, `-${build.split('/').at(-1)}`));
}

console.log(`seed ${options.seed}`);
/** @type {Result[]} */
const results = [];
for (const { stage, rows } of groups) {
  await withScope(async (scope) => {
    const stages = [];
    for (const system of systems) stages.push(await startStage(scope, system, stage));
    for (const [name, measure] of rows) {
      try {
        const usages = [];
        for (const running of stages) usages.push(await measure(running));
        results.push({ name, usages });
        console.error(lineOf({ name, usages }));
      } catch (cause) {
        console.error(`${name} failed:`, cause);
        process.exitCode = 1;
      }
    }
  });
}
console.log(
  tableOf(
    systems.map(({ name }) => name),
    results,
  ),
);
