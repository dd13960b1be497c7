// @ts-check
/** Measures the CPU time and the peak memory of servers that keep running, and of programs that end. */
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../../tests/harness/processes.js';
import { waitFor } from '../../tests/harness/wait.js';
import { cpuMicrosOf, hasCompressed, numberIn } from '../report/processes.js';

/**
 * @import { TestProcess } from '../../tests/harness/processes.js'
 * @import { Command } from '../../tests/harness/programs.js'
 * @typedef {{ cpuMs: number, peakMiB: number }} Usage
 * @typedef {{ processes: readonly TestProcess[], metrics(): Promise<string[]> }} Servers
 */

/** A process is idle if it uses less than a twentieth of a core for this long. */
const idleMs = 200;
const settleMsMax = 600_000;

/** Waits until the servers have finished the work that requests have left behind, such as compression. */
export async function settle(/** @type {Servers} */ { processes, metrics }) {
  const isIdle = async () => {
    const before = cpuMicrosOf(processes);
    await sleep(idleMs);
    return cpuMicrosOf(processes) - before < 50 * idleMs * processes.length;
  };
  await waitFor('idle servers', isIdle, settleMsMax);
  // The metrics are read seldom, because that takes CPU time too.
  while (!(await metrics()).every(hasCompressed)) await sleep(5 * idleMs);
}

/** @type {(servers: Servers, work: () => Promise<unknown>) => Promise<Usage>} Sums over the servers. */
export async function usageDuring(servers, work) {
  const { processes } = servers;
  // This resets the peak of the resident memory.
  for (const { pid } of processes) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const before = cpuMicrosOf(processes);
  await work();
  await settle(servers);
  const { cpuMs, peakMiB } = usageSinceStart(processes);
  return { cpuMs: cpuMs - before / 1000, peakMiB };
}

/** @type {(processes: readonly TestProcess[]) => Usage} */
export function usageSinceStart(processes) {
  const peaks = processes.map(({ pid }) => numberIn(readFileSync(`/proc/${pid}/status`, 'utf8'), /VmHWM:\s+(\d+)/));
  return { cpuMs: cpuMicrosOf(processes) / 1000, peakMiB: peaks.reduce((sum, kib) => sum + kib) / 1024 };
}

/**
 * Runs a program under GNU time, and returns the mean of its runs. Its output goes through a pipe, which only counts it.
 *
 * @param {Command} command
 * @param {{ runs?: number, env?: NodeJS.ProcessEnv }} [options]
 * @returns {Promise<Usage & { stderr: string }>}
 */
export async function usageOf(command, { runs = 1, env } = {}) {
  const repeated = `for _ in $(seq ${runs}); do "$@" || exit; done`;
  const script = `set -o pipefail; command time -f 'usage %U %S %M' sh -c '${repeated}' sh "$@" | wc -c`;
  // Node reads the certificates that this variable names at every start, and Go does not.
  const options = { env: { ...env, NODE_EXTRA_CA_CERTS: undefined } };
  const { code, stderr } = await run(['bash', '-c', script, 'bash', ...command], options);
  const [, user, system, kib] = /^usage (\S+) (\S+) (\d+)$/m.exec(stderr) ?? [];
  if (code !== 0 || kib === undefined) throw new Error(`${command.join(' ')} failed:\n${stderr}`);
  return { cpuMs: (1000 * (Number(user) + Number(system))) / runs, peakMiB: Number(kib) / 1024, stderr };
}
