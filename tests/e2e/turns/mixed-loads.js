// @ts-check
/**
 * `node tests/e2e/turns/mixed-loads.js [--seeds 1-40,57] [--servers quorate,etcd,DIR] [--results FILE] [--rows 15]`
 *
 * Draws a load for each seed, runs it twice on each server in turn, and compares the servers with etcd. A server is `quorate`
 * for this checkout, `etcd`, or the absolute path of another built checkout. It needs Linux, Go and root.
 *
 * Each result is appended to the file at once. The summary covers the whole file, in which the last run of a seed counts.
 * Without `--seeds`, nothing runs and the file is printed. `--draw` only describes the loads.
 *
 * The exit code is 1 if `quorate` breaks the rule in `summary.js`.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { commandOf, root } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { describe, drawLoad } from './draw.js';
import { measure } from './measure.js';
import { byPass, compare, detail, summarize } from './summary.js';

/** @import { Result } from './summary.js' */

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string' },
    servers: { type: 'string', default: 'quorate,etcd' },
    results: { type: 'string', default: join(root, 'tmp', 'mixed-loads.jsonl') },
    rows: { type: 'string', default: '15' },
    draw: { type: 'boolean', default: false },
  },
});
const seeds = options.seeds?.split(',').flatMap(seedsOf);

if (options.draw) for (const seed of seeds ?? []) console.log(describe(drawLoad(seed)));
else {
  if (seeds === undefined) printResults();
  else await run(seeds, options.servers.split(','));
  const results = readResults();
  console.log(summarize(results, Number(options.rows)));
  process.exitCode = byPass(results).some(([, own]) => compare(own, 'quorate').broken.length > 0) ? 1 : 0;
}

/** @type {(text: string) => number[]} */
function seedsOf(text) {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (!(Number(first) <= Number(last)))
    throw new Error(`--seeds takes numbers and ranges, such as 1-40,57, not ${text}`);
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i);
}

/** @type {(seeds: number[], servers: string[]) => Promise<void>} */
async function run(seeds, servers) {
  requireRoot('to limit the memory of members');
  // Builds everything before the first measurement.
  for (const program of ['turns', ...servers]) commandOf(program);
  mkdirSync(dirname(options.results), { recursive: true });
  for (const load of seeds.map(drawLoad)) {
    console.log(describe(load));
    /** @type {Result[]} */
    const results = [];
    for (const server of servers) {
      const beganMs = performance.now();
      const outcomes = await measure(load, server);
      const wallSeconds = (performance.now() - beganMs) / 1000;
      results.push(...outcomes.map((outcome) => ({ load, server, ...outcome, wallSeconds })));
      for (const result of results.slice(-outcomes.length))
        appendFileSync(options.results, `${JSON.stringify(result)}\n`);
    }
    console.log(`${detail(results)}\n`);
  }
}

function printResults() {
  const results = readResults();
  for (const load of new Map(results.map(({ load }) => [load.seed, load])).values())
    console.log(`${describe(load)}\n${detail(results.filter((result) => result.load.seed === load.seed))}\n`);
}

/** @returns {Result[]} */
function readResults() {
  if (!existsSync(options.results)) throw new Error(`${options.results} has no results: run some loads with --seeds`);
  const lines = readFileSync(options.results, 'utf8').split('\n').filter(Boolean);
  return lines.map((line) => JSON.parse(line));
}
