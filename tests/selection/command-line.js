// @ts-check
/** The command line of `tests/full.js`: which suites it names, and what to do with them. */
import { parseArgs } from 'node:util';
import { root } from '../../tools/run.js';
import { gate, suites } from '../suites.js';
import { changesSince, filesOf } from './changes.js';
import { choose, describe } from './choice.js';
import { partsOf } from './durations.js';

/** @import { Suite } from '../suites.js' */

const usage = `usage: npm run test:full -- [NAME...] [OPTION...]     every suite, unless some are named
       npm run test:release -- [NAME...] [OPTION...]  the release check, unless some are named

  --changed[=BASE]   also name the suites that the changes since BASE call for
  --part=K/N         take only part K of N parts of about equal duration
  --resume           run only the suites that have no valid result
  --seed=N           use this seed instead of fresh ones

These run nothing:
  --list             describe the suites, with their durations
  --status           print the valid results, and succeed if all suites have passed
  --write-durations  copy the durations of the valid results to tests/durations.json`;

/**
 * @param {string} message
 * @returns {never}
 */
export function refuse(message) {
  console.error(message);
  process.exit(2);
}

/** @param {string[]} args */
export function readCommandLine(args) {
  const { values: options, positionals: names } = parse(args);
  if (options.help) {
    console.log(usage);
    process.exit(0);
  }
  if (!/^\d{1,9}$/.test(options.seed ?? '1')) refuse('--seed takes a whole number of up to nine digits');
  const all = [gate, ...suites];
  const unknown = names.filter((word) => !all.some(({ name }) => name === word));
  if (unknown.length > 0)
    refuse(`unknown suite: ${unknown.join(', ')}\nknown suites: ${all.map(({ name }) => name).join(', ')}`);
  if (options.changed !== undefined) {
    names.push(...chooseByChanges(options.changed || undefined));
    if (names.length === 0) process.exit(0);
  }
  const tier = options.release ? all.filter(({ release }) => release) : suites;
  const named = names.length === 0 ? tier : all.filter(({ name }) => names.includes(name));
  return { options, named: options.part === undefined ? named : partOf(named, options.part) };
}

/** @param {string[]} args */
function parse(args) {
  const [flag, text] = /** @type {const} */ ([{ type: 'boolean' }, { type: 'string' }]);
  const flags = { release: flag, resume: flag, list: flag, status: flag, 'write-durations': flag, help: flag };
  try {
    return parseArgs({
      args: args.map((arg) => (arg === '--changed' ? '--changed=' : arg)),
      options: { ...flags, changed: text, part: text, seed: text },
      allowPositionals: true,
    });
  } catch (error) {
    return refuse(`${/** @type {Error} */ (error).message}\n${usage}`);
  }
}

/** @type {(named: Suite[], text: string) => Suite[]} */
function partOf(named, text) {
  const [, part, count] = /^(\d+)\/([1-9]\d?)$/.exec(text) ?? [];
  const parts = count === undefined ? [] : partsOf(named, Number(count));
  return parts[Number(part) - 1] ?? refuse('--part takes a part and the number of parts, such as 2/6');
}

/** @type {(base: string | undefined) => string[]} Prints the choice, and returns the names of the suites. */
function chooseByChanges(base) {
  const changes = changesSince(root, base);
  if ('error' in changes) return refuse(changes.error);
  const choice = choose(changes.paths, suites, filesOf(root));
  for (const line of describe(choice)) console.log(line);
  console.log(`changed files since ${changes.base}: ${changes.paths.length}`);
  console.log(`suites to run: ${choice.size} of ${suites.length}`);
  return [...choice.keys()];
}
