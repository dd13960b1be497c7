// @ts-check
/** Runs one scenario on one system, with fresh servers. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer } from '../../tests/harness/scope.js';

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
 * @property {number} cpuMicros Of all members for one operation. If they are idle, of one member in a second.
 * @property {number} memoryMiB Resident, of one member.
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
    const warmup = timing.warmup * Math.max(scenario.warmupFactor ?? 1, system.warmupFactor ?? 1);
    if (scenario.load === undefined) return await idle(running, { ...timing, warmup });
    if (!scenario.busy) return await underLoad(system, running, scenario.load, { ...timing, warmup });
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
  /** @param {Load & Partial<Timing>} options */
  const generate = async (options) => {
    const all = { endpoint: endpoints.join(), pid: processes.map(({ pid }) => pid).join(), ...options };
    const words = Object.entries(all).map(
      ([name, value]) => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}=${value}`,
    );
    const result = JSON.parse(await outputOf([...system.generator(), ...flags, ...words]));
    if (result.errors > 0) throw new Error(`${result.errors} operations failed`);
    return result;
  };
  if (load.work === 'get') await generate({ ...load, work: 'fill', total: load.keys ?? 0, writesPerSecond: 0 });
  const result = await generate({ ...load, seconds, warmup });
  return {
    // The pace of the watch load is fixed.
    ...(load.work !== 'watch' && { rate: result.rate }),
    p50Ms: result.p50Ms,
    p99Ms: result.p99Ms,
    cpuMicros: result.serverCpuMicrosPerOperation,
    memoryMiB: result.serverRssMiB / processes.length,
    ...(['put', 'kubernetes'].includes(load.work) && { diskBytes: result.diskBytesPerOperation / processes.length }),
  };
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
    memoryMiB: memoryMiBOf(processes),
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
    memoryMiB: memoryMiBOf(processes),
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
function memoryMiBOf(processes) {
  const sizes = processes.map(({ pid }) => numberIn(readFileSync(`/proc/${pid}/status`, 'utf8'), /VmRSS:\s+(\d+)/));
  return sizes.reduce((sum, kib) => sum + kib) / 1024 / sizes.length;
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
