// @ts-check
/**
 * Shows whether disk, memory and data in use stay flat under a long load with compactions. It needs Linux.
 *
 *     node bench/endurance.js [--minutes 30] [--loads overwrites,kubernetes] [--together] [quorate] [etcd]
 *
 * `--together` starts all runs at once, so that they share the machine. The load `repeats` is `overwrites` with a single
 * value, which Quorate compresses.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startMember } from '../tests/harness/member.js';
import { outputOf } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { residentMiB } from '../tests/harness/resource-usage.js';
import { generate } from './load.js';
import { scenarios } from './report/scenarios.js';

/** @import { Member } from '../tests/harness/member.js' */

/**
 * @typedef {{ load: object, compactEveryMs?: number }} Workload Without `compactEveryMs`, the generator compacts.
 * @typedef {{ seconds: number, revision: number, disk: number, log: number, memory: number, inUse: number }} Sample The sizes are in MiB.
 * @typedef {{ program: string, outcome: string, samples: Sample[] }} Run
 */

const puts = { work: 'put', clients: 200, connections: 10, keys: 12_000, valueBytes: 16_000 };
/** @type {Readonly<Record<string, Workload>>} */
const workloads = {
  overwrites: { load: { ...puts, valuePool: 64 << 20 }, compactEveryMs: 5000 },
  repeats: { load: puts, compactEveryMs: 5000 },
  kubernetes: { load: { ...scenarios.find(({ id }) => id === '3-kubernetes')?.load, interval: '5m' } },
};
const sizes = /** @type {const} */ (['disk', 'log', 'memory', 'inUse']);
const headings = ['disk', 'log', 'memory', 'in use', 'writes/s'];
const rows = 12;
/** The generator is stopped after an hour. */
const minutesMax = 55;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: 'string', default: '30' },
    loads: { type: 'string', default: 'overwrites,kubernetes' },
    together: { type: 'boolean', default: false },
  },
});
const programs = positionals.length > 0 ? positionals : ['quorate', 'etcd'];
const seconds = 60 * Number(options.minutes);
if (!(seconds > 0 && seconds <= 60 * minutesMax))
  throw new Error(`--minutes must be above 0, and at most ${minutesMax}`);
const chosen = options.loads.split(',').map((name) => {
  const workload = workloads[name];
  if (workload === undefined) throw new Error(`unknown load ${name}: use ${Object.keys(workloads).join(', ')}`);
  return { name, workload };
});

/** @type {(path: string) => Promise<number>} Files may vanish while they are counted. */
const mibIn = async (path) =>
  Number.parseInt(await outputOf(['sh', '-c', 'du -sk "$0" 2>/dev/null; :', path]), 10) / 1024;

/** @type {(member: Member) => Promise<number>} */
const revisionOf = async (member) => (await member.metric('etcd_debugging_mvcc_current_revision', 60_000)) ?? 0;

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
    revision: await revisionOf(member),
    disk: await mibIn(member.dataDir),
    log: await mibIn(join(member.dataDir, 'member', 'wal')),
    memory: residentMiB(String(pid)),
    inUse: inUseBytes / 2 ** 20,
  };
}

/**
 * @param {string} program
 * @param {Workload} workload
 * @returns {Promise<Run>} A run that fails keeps its samples.
 */
async function measure(program, { load, compactEveryMs }) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  /** @type {Sample[]} */
  const samples = [];
  const ended = new AbortController();
  try {
    const flags = [`--quota-backend-bytes=${8 * 2 ** 30}`, '--log-level=error'];
    const member = await startMember({ after: (release) => releases.push(release) }, { program, flags });
    const [client, generator] = [member.connect(), commandOf('load')];
    const beganMs = performance.now();
    /** @type {(everyMs: number, act: () => Promise<unknown>) => Promise<void>} */
    const repeat = async (everyMs, act) => {
      for (let atMs = everyMs; atMs < 1000 * seconds; atMs += everyMs) {
        await sleep(Math.max(0, beganMs + atMs - performance.now()), undefined, { signal: ended.signal });
        await act();
      }
    };
    let [compacted, failures] = [0, 0];
    const compact = async () => {
      const revision = await revisionOf(member);
      if (revision <= compacted) return;
      await client.compact(revision).catch(() => failures++);
      compacted = revision;
    };
    const [{ rate, p99Ms }] = await Promise.all([
      generate([member], { ...load, seconds, warmup: 0 }, generator),
      repeat(1000, async () => samples.push(await sampleOf(member, beganMs))),
      compactEveryMs && repeat(compactEveryMs, compact),
    ]);
    const speed = `${Math.round(rate)} writes a second, p99 ${p99Ms.toFixed(1)} ms`;
    return { program, outcome: failures > 0 ? `${speed}, ${failures} compactions failed` : speed, samples };
  } catch (cause) {
    process.exitCode = 1;
    return { program, outcome: `failed: ${cause}`, samples };
  } finally {
    ended.abort();
    for (const release of releases) await release();
  }
}

/**
 * The peaks of a part of the run, because each size rises and falls between two compactions. The rate of writes
 * comes last, because the sizes follow it.
 *
 * @param {readonly Sample[]} samples
 * @param {number} from A share of the run, as is `to`.
 * @param {number} to
 */
function peaks(samples, from, to) {
  const inside = samples.filter((sample) => from * seconds < sample.seconds && sample.seconds <= to * seconds);
  const [first, last] = [inside[0], inside.at(-1)];
  if (first === undefined || last === undefined || first === last) return headings.map(() => '-');
  const rate = (last.revision - first.revision) / (last.seconds - first.seconds);
  return [...sizes.map((size) => Math.max(...inside.map((each) => each[size]))), rate].map((cell) => cell.toFixed(0));
}

/** @type {(label: string, cells: readonly string[]) => void} */
const print = (label, cells) => console.log(label.padEnd(16) + cells.map((cell) => cell.padStart(9)).join(''));

/**
 * @param {string} name
 * @param {readonly Run[]} runs
 */
function report(name, runs) {
  /** @type {(label: string, from: number, to: number) => void} */
  const printPart = (label, from, to) =>
    print(
      label,
      runs.flatMap(({ samples }) => peaks(samples, from, to)),
    );
  console.log(`\n${name}: peaks in MiB of ${programs.join(', then ')}. The disk includes the log.`);
  print(
    '',
    runs.flatMap(() => headings),
  );
  for (let row = 1; row <= rows; row++)
    printPart(`until ${Math.round((row * seconds) / rows)} s`, (row - 1) / rows, row / rows);
  printPart('third quarter', 0.5, 0.75);
  printPart('last quarter', 0.75, 1);
  for (const { program, outcome } of runs) console.log(`${program}: ${outcome}`);
}

/** @type {<Item, Result>(items: readonly Item[], run: (item: Item) => Promise<Result>) => Promise<Result[]>} */
const runEach = async (items, run) => {
  if (options.together) return Promise.all(items.map(run));
  const results = [];
  for (const item of items) results.push(await run(item));
  return results;
};

// Building a program blocks this process, which must not happen while another run is being sampled.
for (const program of [...programs, 'load']) commandOf(program);
await runEach(chosen, async ({ name, workload }) =>
  report(name, await runEach(programs, (program) => measure(program, workload))),
);
// The generator of a failed run would wait for its member forever.
process.exit();
