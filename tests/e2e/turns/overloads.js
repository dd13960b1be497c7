// @ts-check
/**
 * `node tests/e2e/turns/overloads.js [LOAD...] [--servers quorate,etcd,DIR] [--results FILE] [--times N] [--unlimited] [--draw]`
 *
 * Runs loads that exceed the memory limit on each server in turn. A load is a seed, a range of seeds such as `1-40`, the
 * name of a fixed load, or `fixed` for all of those. `--times` multiplies the clients, and `--unlimited` lifts the
 * memory limit. It needs Linux, Go and root.
 *
 * Each result is appended to the file at once. Without a load, nothing runs and the file is printed. `--draw` only
 * describes the loads. The exit code is 1 if `quorate` has an incident.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { commandOf, root } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { describeOverload, fixedNames, overloadOf } from './overload-draw.js';
import { measureOverload } from './overload-measure.js';
import { detail, incidentsOf, latestOf, summarize } from './overload-summary.js';

/** @import { Overload } from './overload-draw.js' */
/** @import { Result } from './overload-summary.js' */

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    servers: { type: 'string', default: 'quorate,etcd' },
    results: { type: 'string', default: join(root, 'tmp', 'overloads.jsonl') },
    times: { type: 'string', default: '1' },
    unlimited: { type: 'boolean', default: false },
    draw: { type: 'boolean', default: false },
    'in-namespace': { type: 'boolean', default: false },
  },
});
const servers = options.servers.split(',');
const loads = positionals.flatMap(namesOf).map(overloadOf).map(multiply).map(liftLimit);

if (options.draw) for (const load of loads) console.log(describeOverload(load));
else if (loads.length === 0) conclude(printResults());
else if (options['in-namespace']) conclude(await run());
else runInNamespace();

/** @type {(text: string) => string[]} */
function namesOf(text) {
  if (text === 'fixed') return fixedNames;
  const [, first, last] = /^(\d+)-(\d+)$/.exec(text)?.map(Number) ?? [];
  if (first === undefined || last === undefined || last < first) return [text];
  return Array.from({ length: last - first + 1 }, (_, i) => String(first + i));
}

/** @type {(load: Overload) => Overload} */
function multiply(load) {
  const times = Number(options.times);
  if (!(times > 0)) throw new Error(`--times takes a positive number, not ${options.times}`);
  if (times === 1) return load;
  const scale = (/** @type {number} */ count) => Math.ceil(count * times);
  const isWatched = load.groups === undefined && load.crowds.some(({ kind }) => kind === 'watchers');
  // More puts for more watchers would multiply the bytes twice.
  const crowds = load.crowds.map((crowd) =>
    isWatched && crowd.kind === 'puts'
      ? crowd
      : { ...crowd, callers: scale(crowd.callers), connections: scale(crowd.connections) },
  );
  return { ...load, name: `${load.name}*${times}`, crowds, ...(load.groups && { groups: scale(load.groups) }) };
}

/** @type {(load: Overload) => Overload} */
function liftLimit(load) {
  return options.unlimited ? { ...load, name: `${load.name}-unlimited`, isUnlimited: true } : load;
}

/** The kernel sizes a socket's buffers by its packets, so the loads get a network with the MTU of Ethernet. */
function runInNamespace() {
  requireRoot('to limit the memory of members');
  // A build may need the network.
  for (const program of ['turns', ...servers]) commandOf(program);
  const script = 'ip link set lo up mtu 1500 && exec "$@" --in-namespace';
  const env = { ...process.env, TEST_BUILT: ['turns', ...servers].join() };
  const { status } = spawnSync('unshare', ['--net', 'sh', '-c', script, 'sh', ...process.argv], {
    stdio: 'inherit',
    env,
  });
  process.exitCode = status ?? 1;
}

async function run() {
  mkdirSync(dirname(options.results), { recursive: true });
  /** @type {Result[]} */
  const results = [];
  for (const load of loads) {
    console.log(describeOverload(load));
    for (const server of servers) {
      const beganMs = performance.now();
      const survival = await measureOverload(load, server);
      const result = { load, server, ...survival, wallSeconds: (performance.now() - beganMs) / 1000 };
      appendFileSync(options.results, `${JSON.stringify(result)}\n`);
      results.push(result);
      console.log(detail(result));
    }
  }
  return results;
}

function printResults() {
  const lines = readFileSync(options.results, 'utf8').split('\n').filter(Boolean);
  const results = latestOf(lines.map((line) => JSON.parse(line)));
  for (const [name, load] of new Map(results.map(({ load }) => [load.name, load])))
    console.log([describeOverload(load), ...results.filter(({ load }) => load.name === name).map(detail)].join('\n'));
  return results;
}

/** @param {Result[]} results */
function conclude(results) {
  console.log(`\n${summarize(results)}`);
  const hasIncident = results.some((each) => each.server === 'quorate' && Object.keys(incidentsOf(each)).length > 0);
  process.exitCode = hasIncident ? 1 : 0;
}
