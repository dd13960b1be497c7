// @ts-check
/**
 * `node bench/churn.js [--loads=3KB,100KB] [PROGRAM...]`: the CPU and the disk space that overwrites cost one member.
 *
 * 50 callers put compressible values to random keys. As in Kubernetes, each compaction keeps the revisions since the one
 * before. CPU time counts until the member has compressed what is left, and is idle. Disk space excludes the WAL.
 *
 * The load `paced` compacts every five minutes, as Kubernetes does, and takes 20 minutes for each program.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startMember } from '../tests/harness/member.js';
import { lastRelease } from '../tests/harness/releases.js';
import { buildOf } from './cost/measure.js';
import { generate } from './load.js';
import { cpuMicrosOf, waitUntilIdle } from './report/processes.js';

/** @import { Scope } from '../tests/harness/scope.js' */
/** @typedef {{ valueBytes: number, keys: number, history: number, total: number, pace?: number }} Load */

/** @type {Record<string, Load>} */
const loads = {
  '3KB': { valueBytes: 3072, keys: 10_000, history: 40_000, total: 320_000 },
  '100KB': { valueBytes: 100_000, keys: 300, history: 4000, total: 28_000 },
  paced: { valueBytes: 3072, keys: 10_000, history: 150_000, total: 600_000, pace: 500 },
};

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { loads: { type: 'string', default: '3KB,100KB' } },
});
const programs = positionals.length > 0 ? positionals : ['etcd', `quorate-${lastRelease.commit}`, 'quorate'];
for (const program of programs) if (program.startsWith('quorate-')) buildOf(program.slice('quorate-'.length));

/** @param {string} folder */
function mebibytesIn(folder) {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const blocks = names.map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0);
  return Math.round(blocks.reduce((sum, each) => sum + each, 0) / 2048);
}

/** @type {(scope: Scope, program: string, load: Load) => Promise<Record<string, number>>} */
async function measure(scope, program, load) {
  const member = await startMember(scope, { program, flags: [`--quota-backend-bytes=${8 * 2 ** 30}`] });
  const processes = member.process ? [member.process] : [];
  const diskMiB = () => mebibytesIn(join(member.dataDir, 'member', 'snap'));
  let peakMiB = 0;
  const sampling = setInterval(() => {
    peakMiB = Math.max(peakMiB, diskMiB());
  }, 250);
  const before = cpuMicrosOf(processes);
  try {
    const { rate } = await generate([member], { work: 'put', clients: 50, realistic: true, ...load });
    await waitUntilIdle({ processes, metrics: async () => [await (await fetch(`${member.url}/metrics`)).text()] });
    return {
      'CPU for a put, µs': Math.round((cpuMicrosOf(processes) - before) / load.total),
      'puts/s': Math.round(rate),
      'peak disk, MiB': peakMiB,
      'idle disk, MiB': diskMiB(),
    };
  } finally {
    clearInterval(sampling);
  }
}

for (const name of options.loads.split(',')) {
  const load = loads[name];
  if (load === undefined) throw new Error(`the loads are ${Object.keys(loads).join(', ')}`);
  /** @type {Record<string, object>} */
  const rows = {};
  for (const program of programs) {
    /** @type {(() => unknown)[]} */
    const releases = [];
    try {
      rows[`${name}, ${program}`] = await measure({ after: (release) => releases.push(release) }, program, load);
    } finally {
      for (const release of releases) await release();
    }
  }
  console.table(rows);
}
