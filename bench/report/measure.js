// @ts-check
/** Runs one scenario on one system, with fresh servers. */

import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer } from '../../tests/harness/scope.js';
import { generate } from '../load.js';
import { runApiServerBenchmark } from './apiserver.js';
import { afterFilling } from './large-database.js';
import { cpuMicrosOf, memoryOf, numberIn, waitUntilIdle } from './processes.js';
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
 * @property {() => Promise<number>} [backlogBytes] The background work that is left, on the member that has most.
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
 * @property {number} [cpuMicros] Of all members for one operation. If they are idle, of one member in a second.
 * @property {number} [memoryMiB] Resident, of one member.
 * @property {number} [anonymousMiB] The part of that which is not mapped from files.
 * @property {number} [mainThreadMicros] Of the leader for one operation.
 * @property {number} [clientMicros] Of the generator for one operation.
 * @property {number} [emulatorMicros] Of the slow disks and links for one operation.
 * @property {number} [calls] System calls that read or write, of one member for one operation.
 * @property {number} [switches] How often a thread of one member goes to sleep for one operation.
 * @property {number} [diskBytes] Written by one member for one operation.
 * @property {number} [catchUpSeconds] Spent on postponed background work. `rate` and `cpuMicros` include it.
 * @property {number} [joinSeconds]
 * @property {number} [historyMiB] The size of a data directory before a compaction.
 * @property {number} [compactedMiB] The same after a compaction and a defragmentation.
 */

const busyLoops = 4;
/** The backlog changes in steps of one value file, so it may grow by this much in a steady state. */
const backlogStepBytes = 64 * 2 ** 20;
const unsteadySecondsMax = 20;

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
    if (busy || total !== undefined)
      await underLoad(system, running, { ...load, ...(total && { total }) }, { seconds: warmup, warmup: 0 });
    if (busy) startBusyLoops(scope);
    if (load.total !== undefined) return await underLoad(system, running, load, timing);
    return await inSteadyState(system, running, load, { seconds, warmup: busy ? 1 : warmup });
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
 * Repeats the measurement on the same servers until they postpone no background work past its end. If writes keep
 * outrunning that work, the time and the CPU that it takes to catch up count as part of the measurement.
 *
 * @type {typeof underLoad}
 */
async function inSteadyState(system, running, load, { seconds, warmup }) {
  const { backlogBytes, processes } = running;
  // A load with a pace has its own compactions, and cannot run twice on the same keys.
  if (backlogBytes === undefined || load.pace) return underLoad(system, running, load, { seconds, warmup });
  for (let spent = seconds; ; spent += seconds, warmup = 1) {
    const [before, figures] = await Promise.all([
      sleep(warmup * 1000).then(backlogBytes),
      underLoad(system, running, load, { seconds, warmup }),
    ]);
    const after = await backlogBytes();
    if (after - before <= backlogStepBytes) return figures;
    if (spent < unsteadySecondsMax) continue;

    const cpuBefore = cpuMicrosOf(processes);
    await waitUntilIdle(processes);
    // Part of that work was left by the warm-up.
    const share = (after - before) / Math.max(after - (await backlogBytes()), backlogStepBytes);
    const catchUpMicros = share * (cpuMicrosOf(processes) - cpuBefore);
    // Each member compresses on one thread.
    const catchUpSeconds = catchUpMicros / 1e6 / Math.min(processes.length, availableParallelism());
    const operations = (figures.rate ?? 0) * seconds;
    const cpuMicros = (figures.cpuMicros ?? 0) + catchUpMicros / operations;
    return { ...figures, rate: operations / (seconds + catchUpSeconds), cpuMicros, catchUpSeconds };
  }
}

/**
 * @param {System} system
 * @param {Running} running
 * @param {Load} load
 * @param {Timing} timing
 * @returns {Promise<Figures>}
 */
async function underLoad(system, { endpoints, processes, flags }, load, { seconds, warmup }) {
  const servers = endpoints.map((endpoint, i) => ({ endpoint, process: processes[i] }));
  /** @param {object} options */
  const run = (options) =>
    generate(servers, { ...load, realistic: true, ...options }, [...system.generator(), ...flags]);
  if (load.work === 'get') await run({ work: 'fill', total: load.keys ?? 0, writesPerSecond: 0 });
  if (load.work === 'list-pods') {
    await run({ work: 'create-pods', clients: 50, total: load.keys ?? 0, writesPerSecond: 0 });
    // Values that are not yet compressed would be cheaper to list.
    await waitUntilIdle(processes);
  }
  const emulators = emulatorPids();
  const result = await run({ seconds, warmup, ...(emulators.length > 0 && { emulators }) });
  const { length } = processes;
  return {
    // The pace of the watch load is fixed.
    ...(load.work !== 'watch' && { rate: result.rate }),
    p50Ms: result.p50Ms,
    p99Ms: result.p99Ms,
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
  await waitUntilIdle(processes);
  const before = cpuMicrosOf(processes);
  await underLoad(system, running, load, timing);
  await waitUntilIdle(processes);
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
