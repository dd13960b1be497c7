// @ts-check
/** Runs one scenario on one system, with fresh servers. */

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer } from '../../tests/harness/scope.js';
import { generate } from '../load.js';
import { runApiServerBenchmark } from './apiserver.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { Load, Scenario } from './scenarios.js' */

/**
 * @typedef {object} System
 * @property {string} name
 * @property {string} [version]
 * @property {number} [warmupFactor]
 * @property {() => Command} generator
 * @property {(scope: Scope, scenario: Scenario) => Promise<Running>} start
 *
 * @typedef {{ endpoints: string[], processes: TestProcess[], flags: string[] }} Running `flags` are for the generator.
 * @typedef {{ seconds: number, warmup: number }} Timing
 *
 * @typedef {object} Figures
 * @property {number} [rate] Operations a second.
 * @property {number} [p50Ms]
 * @property {number} [p99Ms]
 * @property {number} [cpuMicros] Of all members for one operation. If they are idle, of one member in a second.
 * @property {number} memoryMiB Resident, of one member.
 * @property {number} [anonymousMiB] The part of that which is not mapped from files.
 * @property {number} [mainThreadMicros] Of the leader for one operation.
 * @property {number} [clientMicros] Of the generator for one operation.
 * @property {number} [emulatorMicros] Of the slow disks and links for one operation.
 * @property {number} [calls] System calls that read or write, of one member for one operation.
 * @property {number} [switches] How often a thread of one member goes to sleep for one operation.
 * @property {number} [diskBytes] Written by one member for one operation.
 */

const busyLoops = 4;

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
    const running = await system.start(scope, scenario);
    if (scenario.atFollower) running.endpoints.reverse();
    if (scenario.tool !== undefined) return await underTool(running, scenario.tool);
    if (scenario.apiServer !== undefined) {
      const rate = await runApiServerBenchmark(running.endpoints.join(), scenario.apiServer, timing.seconds);
      return { rate, ...memoryOf(running.processes) };
    }
    const seconds = Math.max(timing.seconds, scenario.secondsMin ?? 0);
    const warmup = timing.warmup * Math.max(scenario.warmupFactor ?? 1, system.warmupFactor ?? 1);
    if (scenario.load === undefined) return await idle(running, { ...timing, warmup });
    if (!scenario.busy) return await underLoad(system, running, scenario.load, { seconds, warmup });
    await underLoad(system, running, scenario.load, { seconds: warmup, warmup: 0 });
    for (let i = 0; i < busyLoops; i++) {
      const loop = new TestProcess(['sh', '-c', 'while :; do :; done']);
      defer(scope, () => loop.stop('SIGKILL'));
    }
    return await underLoad(system, running, scenario.load, { ...timing, warmup: 1 });
  } finally {
    for (const release of releases) await release();
    // Otherwise what one system has left unwritten would slow down the next.
    spawnSync('sync');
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
  const run = (options) => generate(servers, { ...load, ...options }, [...system.generator(), ...flags]);
  if (load.work === 'get') await run({ work: 'fill', total: load.keys ?? 0, writesPerSecond: 0 });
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

/**
 * The scheduler's own count, because the 10 ms steps of `stat` are too coarse for an idle process.
 *
 * @param {readonly TestProcess[]} processes
 */
function cpuMicrosOf(processes) {
  let nanos = 0;
  for (const { pid } of processes)
    for (const task of readdirSync(`/proc/${pid}/task`))
      nanos += numberIn(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), /^(\d+)/);
  return nanos / 1000;
}

/** @param {readonly TestProcess[]} processes */
function memoryOf(processes) {
  const statuses = processes.map(({ pid }) => readFileSync(`/proc/${pid}/status`, 'utf8'));
  /** @param {RegExp} line */
  const mean = (line) => statuses.reduce((sum, status) => sum + numberIn(status, line), 0) / 1024 / statuses.length;
  return { memoryMiB: mean(/VmRSS:\s+(\d+)/), anonymousMiB: mean(/RssAnon:\s+(\d+)/) };
}

/**
 * @param {string} text
 * @param {RegExp} pattern
 */
function numberIn(text, pattern) {
  const found = Number(pattern.exec(text)?.[1]);
  if (Number.isNaN(found)) throw new Error(`no number for ${pattern} in:\n${text}`);
  return found;
}
