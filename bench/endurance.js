// @ts-check
/**
 * Shows whether disk, memory and data in use stay flat under a long load with compactions. It needs Linux.
 *
 *     node bench/endurance.js [--minutes 30] [--loads overwrites,kubernetes] [quorate] [etcd]
 */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startMember } from '../tests/harness/member.js';
import { commandOf } from '../tests/harness/programs.js';
import { residentMiB } from '../tests/harness/resource-usage.js';
import { generate } from './load.js';
import { scenarios } from './report/scenarios.js';

/** @import { Member } from '../tests/harness/member.js' */

/**
 * @typedef {{ load: object, compactEveryMs?: number }} Workload Without `compactEveryMs`, the generator compacts.
 * @typedef {{ seconds: number, disk: number, memory: number, inUse: number }} Sample The sizes are in MiB.
 */

/** @type {Readonly<Record<string, Workload>>} */
const workloads = {
  overwrites: {
    load: { work: 'put', clients: 200, connections: 10, keys: 12_000, valueBytes: 16_000 },
    compactEveryMs: 5000,
  },
  kubernetes: { load: { ...scenarios.find(({ id }) => id === '3-kubernetes')?.load, interval: '5m' } },
};
const sizes = /** @type {const} */ (['disk', 'memory', 'inUse']);
const rows = 12;
/** The generator is stopped after an hour. */
const minutesMax = 55;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { minutes: { type: 'string', default: '30' }, loads: { type: 'string', default: 'overwrites,kubernetes' } },
});
const programs = positionals.length > 0 ? positionals : ['quorate', 'etcd'];
const seconds = 60 * Number(options.minutes);
if (!(seconds > 0 && seconds <= 60 * minutesMax))
  throw new Error(`--minutes must be above 0, and at most ${minutesMax}`);
const chosen = options.loads.split(',').map((name) => {
  const workload = workloads[name];
  if (workload === undefined) throw new Error(`unknown load ${name}: use ${Object.keys(workloads).join(' or ')}`);
  return { name, workload };
});

/** @type {(path: string) => number} Files may vanish while they are counted. */
const mibIn = (path) =>
  Number.parseInt(String(execFileSync('sh', ['-c', 'du -sk "$0" 2>/dev/null; :', path])), 10) / 1024;

/**
 * @param {Member} member
 * @param {number} beganMs
 * @returns {Promise<Sample>}
 */
async function sampleOf(member, beganMs) {
  const inUseBytes = await member.metric('etcd_mvcc_db_total_size_in_use_in_bytes', 60_000);
  const pid = member.process?.pid;
  if (inUseBytes === undefined || pid === undefined) throw new Error(`${member.program} does not answer`);
  return {
    seconds: (performance.now() - beganMs) / 1000,
    disk: mibIn(member.dataDir),
    memory: residentMiB(String(pid)),
    inUse: inUseBytes / 2 ** 20,
  };
}

/**
 * @param {string} program
 * @param {Workload} workload
 * @returns {Promise<{ rate: number, p99Ms: number, samples: Sample[] }>}
 */
async function measure(program, { load, compactEveryMs }) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  try {
    const flags = [`--quota-backend-bytes=${8 * 2 ** 30}`, '--log-level=error'];
    const member = await startMember({ after: (release) => releases.push(release) }, { program, flags });
    const [client, generator] = [member.connect(), commandOf('load')];
    const beganMs = performance.now();
    /** @type {Sample[]} */
    const samples = [];
    /** @type {(everyMs: number, act: () => Promise<unknown>) => Promise<void>} */
    const repeat = async (everyMs, act) => {
      for (let atMs = everyMs; atMs < 1000 * seconds; atMs += everyMs) {
        await sleep(Math.max(0, beganMs + atMs - performance.now()));
        await act();
      }
    };
    let compacted = 0;
    const compact = async () => {
      const revision = (await member.metric('etcd_debugging_mvcc_current_revision', 60_000)) ?? 0;
      if (revision <= compacted) return;
      await client.compact(revision);
      compacted = revision;
    };
    const [{ rate, p99Ms }] = await Promise.all([
      generate([member], { ...load, seconds, warmup: 0 }, generator),
      repeat(1000, async () => samples.push(await sampleOf(member, beganMs))),
      compactEveryMs && repeat(compactEveryMs, compact),
    ]);
    return { rate, p99Ms, samples };
  } finally {
    for (const release of releases) await release();
  }
}

/**
 * The peaks of a part of the run, because each size rises and falls between two compactions.
 *
 * @param {readonly Sample[]} samples
 * @param {number} from A share of the run, as is `to`.
 * @param {number} to
 */
function peaks(samples, from, to) {
  const inside = samples.filter((sample) => from * seconds < sample.seconds && sample.seconds <= to * seconds);
  return sizes.map((size) => (inside.length > 0 ? Math.max(...inside.map((each) => each[size])).toFixed(0) : '-'));
}

/** @type {(label: string, cells: readonly string[]) => void} */
const print = (label, cells) => console.log(label.padEnd(16) + cells.map((cell) => cell.padStart(16)).join(''));

for (const { name, workload } of chosen) {
  /** @type {Awaited<ReturnType<typeof measure>>[]} */
  const results = [];
  for (const program of programs) results.push(await measure(program, workload));
  /** @type {(label: string, from: number, to: number) => void} */
  const printPart = (label, from, to) =>
    print(
      label,
      results.flatMap(({ samples }) => peaks(samples, from, to)),
    );
  console.log(`\n${name}: peaks in MiB`);
  print(
    '',
    programs.flatMap((program) => ['disk', 'memory', 'in use'].map((size) => `${program} ${size}`)),
  );
  for (let row = 1; row <= rows; row++)
    printPart(`until ${Math.round((row * seconds) / rows)} s`, (row - 1) / rows, row / rows);
  printPart('third quarter', 0.5, 0.75);
  printPart('last quarter', 0.75, 1);
  for (const [i, { rate, p99Ms }] of results.entries())
    console.log(`${programs[i]}: ${Math.round(rate)} writes a second, p99 ${p99Ms.toFixed(1)} ms`);
}
