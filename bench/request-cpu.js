// @ts-check
/**
 * `node bench/request-cpu.js [--before DIR|COMMIT] [--rounds 12] [--members 1,3]`: the CPU time of a plain put, a get,
 * a list of 10,000 keys and an event for one of 1,000 watchers, compared with another build. By default, that is the last release.
 *
 * 100 callers send values of 256 bytes to the leader. The builds alternate, and each run has new members. The CPU time is
 * that of all members and all their threads.
 */
import { isAbsolute } from 'node:path';
import { parseArgs } from 'node:util';
import { startCluster } from '../tests/harness/cluster.js';
import { lastRelease } from '../tests/harness/releases.js';
import { withScope } from '../tests/harness/scope.js';
import { buildOf } from './cost/measure.js';
import { generate, median } from './load.js';

/** @typedef {Record<(typeof works)[number], number>} Micros */

const keys = 10_000;
const works = /** @type {const} */ (['put', 'get', 'list', 'fan-out']);

const { values: options } = parseArgs({
  options: {
    before: { type: 'string', default: lastRelease.commit },
    rounds: { type: 'string', default: '12' },
    members: { type: 'string', default: '1,3' },
  },
});
const before = isAbsolute(options.before) ? options.before : buildOf(options.before);
if (before === undefined) throw new Error(`${options.before} is neither an absolute path nor a commit`);

for (const members of options.members.split(',').map(Number)) {
  /** @type {{ program: string, runs: Micros[] }[]} */
  const builds = [before, 'quorate'].map((program) => ({ program, runs: [] }));
  for (let round = 0; round < Number(options.rounds); round++)
    for (const { program, runs } of round % 2 === 0 ? builds : builds.toReversed())
      runs.push(await measure(program, members));
  for (const work of works) {
    const [old = [], own = []] = builds.map(({ runs }) => runs.map((micros) => micros[work]));
    const percent = (100 * (median(own) / median(old) - 1)).toFixed(1).replace(/^\d/, '+$&');
    console.log(
      `a ${work} on ${members === 1 ? 'one member' : `${members} members`}: ${show(own)}, before ${show(old)}: ${percent} %`,
    );
  }
}

/** @type {(program: string, members: number) => Promise<Micros>} */
function measure(program, members) {
  return withScope(async (scope) => {
    const cluster = await startCluster(scope, { programs: Array(members).fill(program) });
    const load = { endpoint: (await cluster.leader()).endpoint, keys, clients: 100, warmup: 1, seconds: 2 };
    await generate(cluster.members, { ...load, work: 'fill', total: keys });
    // Reads come first, because puts leave background work behind.
    const get = await generate(cluster.members, { ...load, work: 'get' });
    const list = await generate(cluster.members, { ...load, work: 'range', rangeKeys: keys, clients: 2 });
    const fanOut = await generate(cluster.members, { ...load, work: 'watch', clients: 1000 });
    const put = await generate(cluster.members, { ...load, work: 'put' });
    return {
      get: get.serverCpuMicrosPerOperation,
      list: list.serverCpuMicrosPerOperation,
      'fan-out': fanOut.serverCpuMicrosPerOperation,
      put: put.serverCpuMicrosPerOperation,
    };
  });
}

/** @param {number[]} micros */
function show(micros) {
  return `${median(micros).toFixed(2)} us (${Math.min(...micros).toFixed(2)} to ${Math.max(...micros).toFixed(2)})`;
}
