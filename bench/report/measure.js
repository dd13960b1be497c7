// @ts-check
/** Runs one scenario on one system, with fresh servers. */

import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer } from '../../tests/harness/scope.js';
import { generate } from '../load.js';
import { printedObjects } from '../objects/objects.js';
import { runApiServerBenchmark } from './apiserver.js';
import { afterFilling, measureCompactions } from './large-database.js';
import { backlogBytesIn, cpuMicrosOf, memoryOf, numberIn, waitUntilIdle } from './processes.js';
import { measureStart } from './starts.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { Load, Scenario } from './scenarios.js' */

/**
 * @typedef {object} System
 * @property {string} name
 * @property {string} [version]
 * @property {number} [warmupSeconds] Replaces the scenario's, for a system without background work to wait for.
 * @property {(name: 'etcd' | 'etcdctl') => Command} [program] For the scenarios that measure a start.
 * @property {() => Command} generator
 * @property {(scope: Scope, scenario: Scenario) => Promise<Running>} start
 *
 * @typedef {object} Running
 * @property {string[]} endpoints
 * @property {TestProcess[]} processes
 * @property {string[]} flags For the generator.
 * @property {() => Promise<string[]>} [metrics] The page of each member, if it has etcd's.
 * @property {{ dataDir: string, addLearner: () => Promise<Learner> }} [first]
 *
 * @typedef {{ url: string, learner: TestProcess }} Learner
 *
 * @typedef {{ seconds: number, warmup: number }} Timing
 *
 * @typedef {object} Figures
 * @property {number} [rate] Operations a second.
 * @property {number} [p50Ms]
 * @property {number} [p99Ms]
 * @property {number} [pageMs] The median time of a page of 500 pods, beside the measured writes.
 * @property {number} [cpuMicros] Of all members for one operation. If they are idle, of one member in a second.
 * @property {number} [memoryMiB] Resident, of one member.
 * @property {number} [anonymousMiB] The part of that which is not mapped from files.
 * @property {number} [mainThreadMicros] Of the leader for one operation.
 * @property {number} [clientMicros] Of the generator for one operation.
 * @property {number} [emulatorMicros] Of the slow disks and links for one operation.
 * @property {number} [calls] System calls that read or write, of one member for one operation.
 * @property {number} [switches] How often a thread of one member goes to sleep for one operation.
 * @property {number} [diskBytes] Written by one member for one operation.
 * @property {number} [databaseMiB] The size of a member's database after the puts, without its WAL.
 * @property {number} [storedMiB] What that database takes on disk.
 * @property {number} [catchUpSeconds] Spent on postponed background work. `rate` and `cpuMicros` include it.
 * @property {number} [firstCompactionMicros]
 * @property {number} [secondCompactionMicros]
 * @property {number} [joinSeconds]
 * @property {number} [historyMiB] The size of a data directory before a compaction.
 * @property {number} [compactedMiB] The same after a compaction and a defragmentation.
 */

const busyLoops = 4;
const fileBytes = 64 * 2 ** 20;
/** What a value file holds for each put beside its value: the key, the revisions and the headers. */
const putOverheadBytes = 68;

/**
 * Orders the endpoints, so that each system gets the same share of clients at its leader.
 *
 * @param {readonly number[]} ports
 * @param {readonly boolean[]} leads
 */
export function leaderFirst(ports, leads) {
  const at = leads.indexOf(true);
  if (at < 0) throw new Error('no member leads');
  return [...ports.slice(at), ...ports.slice(0, at)].map((port) => `127.0.0.1:${port}`);
}

/**
 * @param {System} system
 * @param {Scenario} scenario
 * @param {Timing} timing
 * @returns {Promise<Figures>}
 */
export async function measure(system, scenario, timing) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  /** @type {Scope} */
  const scope = { after: (release) => releases.push(release) };
  try {
    if (scenario.start !== undefined) return await measureStart(scope, system, scenario.start);
    const running = await system.start(scope, scenario);
    if (scenario.atFollower) running.endpoints.reverse();
    if (scenario.tool !== undefined) return await underTool(running, scenario.tool);
    const seconds = Math.max(timing.seconds, scenario.secondsMin ?? 0);
    const warmup = Math.max(timing.warmup, system.warmupSeconds ?? scenario.warmupSecondsMin ?? 0);
    if (scenario.apiServer !== undefined) {
      const rate = await runApiServerBenchmark(running.endpoints.join(), scenario.apiServer, seconds);
      return { rate, ...memoryOf(running.processes) };
    }
    const { load, warmupTotal: total, busy } = scenario;
    if (load === undefined) return await idle(running, { seconds, warmup });
    if (scenario.untilIdle) return await fromIdleToIdle(system, running, load, timing);
    if (scenario.thenJoin) {
      await underLoad(system, running, load, timing);
      return await afterFilling(running);
    }
    if (scenario.thenCompact)
      return { ...(await underLoad(system, running, load, timing)), ...(await measureCompactions(running)) };
    // ZooKeeper's generator prepares its keys and warms itself up, so the rivals get a single run.
    if (load.work !== 'put' || running.metrics === undefined)
      return await underLoad(system, running, load, { seconds, warmup });
    if (scenario.files !== undefined) return await forWholeFiles(system, running, load, scenario.files);
    if (load.total === undefined || total !== undefined) {
      await underLoad(system, running, { ...load, ...(total && { total }) }, { seconds: warmup, warmup: 0 });
      await waitUntilIdle(running);
    }
    if (busy) startBusyLoops(scope);
    return await withBackgroundWork(system, running, load, { seconds, warmup: 0 });
  } finally {
    for (const release of releases) await release();
    // Otherwise what one system has left unwritten would slow down the next.
    spawnSync('sync');
  }
}

/** @param {Scope} scope */
function startBusyLoops(scope) {
  for (let i = 0; i < busyLoops; i++) {
    const loop = new TestProcess(['sh', '-c', 'while :; do :; done']);
    defer(scope, () => loop.stop('SIGKILL'));
  }
}

/**
 * Fails unless the members compress as much as the measured puts write.
 *
 * @type {(system: System, running: Running, load: Load, files: NonNullable<Scenario['files']>) => Promise<Figures>}
 */
async function forWholeFiles(system, running, load, { warmup, measured }) {
  /** @param {number} files */
  const fill = async (files) => {
    const total = Math.round((files * fileBytes) / ((load.valueBytes ?? 256) + putOverheadBytes));
    const figures = await withBackgroundWork(system, running, { ...load, total }, { seconds: 0, warmup: 0 });
    const pages = (await running.metrics?.()) ?? [];
    const databaseBytes = numberIn(pages[0] ?? '', /^etcd_mvcc_db_total_size_in_bytes (.+)$/m);
    const storedBytes = Number(/^quorate_db_compressed_size_bytes (.+)$/m.exec(pages[0] ?? '')?.[1] ?? databaseBytes);
    return {
      figures: { ...figures, databaseMiB: databaseBytes / 2 ** 20, storedMiB: storedBytes / 2 ** 20 },
      backlogBytes: Math.max(...pages.map(backlogBytesIn)),
    };
  };
  const [before, after] = [await fill(warmup), await fill(measured)];
  if (Math.abs(after.backlogBytes - before.backlogBytes) > 0.03 * measured * fileBytes)
    throw new Error(`the backlog went from ${before.backlogBytes} to ${after.backlogBytes} bytes`);
  return after.figures;
}

/**
 * Measures servers that were idle. The CPU time that they need after the load, until they are idle again, counts as
 * part of the measurement, and lengthens it.
 *
 * @type {typeof underLoad}
 */
async function withBackgroundWork(system, running, load, timing) {
  const { processes } = running;
  const before = cpuMicrosOf(processes);
  const figures = await underLoad(system, running, load, timing);
  await waitUntilIdle(running);
  const { rate = 0, cpuMicros = 0 } = figures;
  const operations = load.total ?? rate * timing.seconds;
  const allMicros = cpuMicrosOf(processes) - before;
  // Each member compresses on one thread.
  const cores = Math.min(processes.length, availableParallelism());
  const catchUpSeconds = Math.max(0, allMicros - cpuMicros * operations) / 1e6 / cores;
  return {
    ...figures,
    rate: operations / (operations / rate + catchUpSeconds),
    cpuMicros: allMicros / operations,
    catchUpSeconds,
  };
}

/**
 * @param {System} system
 * @param {Running} running
 * @param {Load} load
 * @param {Timing} timing
 * @returns {Promise<Figures>}
 */
async function underLoad(system, running, load, { seconds, warmup }) {
  const { endpoints, processes, flags } = running;
  const servers = endpoints.map((endpoint, i) => ({ endpoint, process: processes[i] }));
  const values = { values: 'phrases', ...(load.values === 'objects' && { objects: await printedObjects() }) };
  /** @param {object} options */
  const run = (options) => generate(servers, { ...values, ...load, ...options }, [...system.generator(), ...flags]);
  if (load.work === 'get') await run({ work: 'fill', total: load.keys ?? 0, writesPerSecond: 0 });
  if (load.work === 'list-pods') {
    await run({ work: 'create-pods', clients: 50, total: load.keys ?? 0, writesPerSecond: 0 });
    // Values that are not yet compressed would be cheaper to list.
    await waitUntilIdle(running);
  }
  const emulators = emulatorPids();
  const result = await run({ seconds, warmup, ...(emulators.length > 0 && { emulators }) });
  const { length } = processes;
  return {
    // The pace of the watch load is fixed.
    ...(load.work !== 'watch' && { rate: result.rate }),
    p50Ms: result.p50Ms,
    p99Ms: result.p99Ms,
    ...(load.work === 'kubernetes' && { pageMs: result.pageP50Ms }),
    cpuMicros: result.serverCpuMicrosPerOperation,
    memoryMiB: result.serverRssMiB / length,
    ...(result.serverAnonymousMiB > 0 && {
      anonymousMiB: result.serverAnonymousMiB / length,
      mainThreadMicros: result.mainThreadMicrosPerOperation,
      clientMicros: result.clientCpuMicrosPerOperation,
      calls: result.callsPerOperation / length,
      switches: result.switchesPerOperation / length,
    }),
    ...(emulators.length > 0 && { emulatorMicros: result.emulatorCpuMicrosPerOperation }),
    ...(['put', 'kubernetes'].includes(load.work) && { diskBytes: result.diskBytesPerOperation / length }),
  };
}

/** @type {typeof underLoad} */
async function fromIdleToIdle(system, running, load, timing) {
  const { processes } = running;
  await waitUntilIdle(running);
  const before = cpuMicrosOf(processes);
  await underLoad(system, running, load, timing);
  await waitUntilIdle(running);
  return { cpuMicros: (cpuMicrosOf(processes) - before) / (load.total ?? 1), ...memoryOf(processes) };
}

/** The processes of `tests/go/cloud` that this one has started. */
function emulatorPids() {
  return spawnSync('pgrep', ['-P', `${process.pid}`, '^cloud'], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? [];
}

/**
 * @param {Running} running
 * @param {readonly string[]} args
 * @returns {Promise<Figures>}
 */
async function underTool({ endpoints, processes }, args) {
  const before = cpuMicrosOf(processes);
  const report = await outputOf(commandOf('benchmark', `--endpoints=${endpoints.join()}`, '--precise', ...args));
  if (report.includes('Error distribution')) throw new Error(report.slice(report.indexOf('Error distribution')));
  const total = Number(args.find((arg) => arg.startsWith('--total='))?.split('=')[1]);
  return {
    rate: numberIn(report, /Requests\/sec:\s+(\S+)/),
    p50Ms: numberIn(report, /50% in (\S+)/) * 1000,
    p99Ms: numberIn(report, /99% in (\S+)/) * 1000,
    cpuMicros: (cpuMicrosOf(processes) - before) / total,
    ...memoryOf(processes),
  };
}

/**
 * @param {Running} running
 * @param {Timing} timing
 * @returns {Promise<Figures>}
 */
async function idle({ processes }, { seconds, warmup }) {
  await sleep(warmup * 1000);
  const before = cpuMicrosOf(processes);
  await sleep(seconds * 1000);
  return {
    cpuMicros: (cpuMicrosOf(processes) - before) / seconds / processes.length,
    ...memoryOf(processes),
  };
}
