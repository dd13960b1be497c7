// @ts-check
/** Runs the load generator in `tests/go/load`. */
import { outputOf } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';

/** @import { Command } from '../tests/harness/programs.js' */

/**
 * @typedef {{ endpoint: string, process?: { pid: number | undefined } | undefined }} Server
 * @typedef {'serverCpuMicros' | 'clientCpuMicros' | 'emulatorCpuMicros' | 'mainThreadMicros' | 'diskBytes' | 'calls' | 'switches'} Counter
 * @typedef {'seconds' | 'operations' | 'rate' | 'p50Ms' | 'p99Ms' | 'pageP50Ms' | 'serverRssMiB' | 'serverAnonymousMiB'} Total
 */

/**
 * Rejects if any operation fails. The main thread is that of the first server.
 *
 * @param {readonly Server[]} servers
 * @param {object} load The generator's flags, in camel case.
 * @param {Command} [generator]
 * @returns {Promise<Record<Total | `${Counter}PerOperation`, number>>}
 */
export async function generate(servers, load, generator = commandOf('load')) {
  const all = {
    endpoint: servers.map(({ endpoint }) => endpoint),
    pid: servers.map(({ process }) => process?.pid),
    ...load,
  };
  const result = JSON.parse(await outputOf([...generator, ...flagsOf(all)], { timeoutMs: 3_600_000 }));
  if (result.errors > 0) throw new Error(`${result.errors} operations failed`);
  return result;
}

/** @type {(load: object) => string[]} */
export const flagsOf = (load) =>
  Object.entries(load).map(([name, value]) => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}=${value}`);

/** @type {(values: readonly number[]) => number} */
export function median(values) {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? Number.NaN) + (sorted[sorted.length >> 1] ?? Number.NaN)) / 2;
}
