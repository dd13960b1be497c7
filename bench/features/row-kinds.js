// @ts-check
/** The kinds of rows, by what they measure: members, a proxy, a client or a tool. */
import { join } from 'node:path';
import { outputOf } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { tempDir, withScope } from '../../tests/harness/scope.js';
import { shippedNode } from '../../tests/harness/shipped.js';
import { flagsOf } from '../load.js';
import { numberIn } from '../report/processes.js';
import { settle, usageDuring, usageOf, usageSinceStart } from './meters.js';
import { commandIn, send, startProxy, withDefaults } from './stages.js';

/**
 * @import { Command } from '../../tests/harness/programs.js'
 * @import { Usage } from './meters.js'
 * @import { Load, Running, Target } from './stages.js'
 * @typedef {(running: Running) => Promise<Usage>} Measure
 * @typedef {{ before?: Load, after?: Load }} Around Loads that prepare for each run of a row, and clean up after it.
 */

/** Runs the load twice and measures the second run, so that V8 has optimized the code. */
async function warmUsage(/** @type {Target} */ target, /** @type {Load} */ load, /** @type {Around} */ around) {
  const once = async () => {
    if (around.before) await send(target, around.before).then(() => settle(target));
    const usage = await usageDuring(target, () => send(target, load));
    if (around.after) await send(target, around.after);
    return usage;
  };
  await once();
  return once();
}

/** @type {(load: Load, around?: Around) => Measure} */
export const members =
  (load, around = {}) =>
  (running) =>
    warmUsage(running, load, around);

/** @type {(load: Load, kind?: 'grpc-proxy' | 'gateway', around?: Around) => Measure} */
export const proxy =
  (load, kind = 'grpc-proxy', around = {}) =>
  (running) =>
    withScope(async (scope) => warmUsage(await startProxy(scope, running, kind), load, around));

/** @type {(load: Load) => Measure} Go's client, or ours in `client-load.js`. Each reports its own CPU time. */
export const client =
  (load) =>
  async ({ system: { build }, endpoint }) => {
    /** @type {Command} */
    const program =
      build === undefined ? commandOf('load') : [...shippedNode(), join(import.meta.dirname, 'client-load.js'), build];
    const flags = flagsOf({ ...withDefaults(load), endpoint, connections: 1 });
    const { stderr, peakMiB } = await usageOf(['sh', '-c', 'exec "$@" >&2', 'sh', ...program, ...flags]);
    if (numberIn(stderr, /"errors":(\d+)/) > 0) throw new Error(`operations failed:\n${stderr}`);
    const micros = numberIn(stderr, /"clientCpuMicrosPerOperation":([\d.]+)/) * Number(load.total);
    return { cpuMs: micros / 1000, peakMiB };
  };

/** @type {(running: Running, words: string) => Command} */
const ctlCommand = (running, words) =>
  commandIn(running, 'etcdctl', `--endpoints=${running.endpoint}`, '--command-timeout=10m', ...words.split(' '));

/** @type {(work: Command, start: Command) => Promise<Usage>} */
async function usageAfterStart(work, start) {
  const { cpuMs, peakMiB } = await usageOf(work);
  return { cpuMs: cpuMs - (await usageOf(start, { runs: 5 })).cpuMs, peakMiB };
}

/** @type {(words: string) => Measure} A command of `etcdctl`, in which NEW stands for a new file. */
export const ctl = (words) => (running) =>
  withScope((scope) =>
    usageAfterStart(
      ctlCommand(running, words.replace('NEW', join(tempDir(scope), 'new'))),
      ctlCommand(running, 'get absent'),
    ),
  );

/** @type {WeakMap<Running, string>} */
const snapshots = new WeakMap();

/** @type {(words: string) => Measure} A command of `etcdutl`, in which SNAPSHOT stands for a snapshot of the stage. */
export const utl = (words) => async (running) => {
  const snapshot = snapshots.get(running) ?? join(tempDir(running.scope), 'snapshot');
  if (!snapshots.has(running)) await outputOf(ctlCommand(running, `snapshot save ${snapshot}`));
  snapshots.set(running, snapshot);
  return withScope((scope) => {
    const args = words.replace('SNAPSHOT', snapshot).replace('NEW', join(tempDir(scope), 'new'));
    return usageAfterStart(commandIn(running, 'etcdutl', ...args.split(' ')), commandIn(running, 'etcdutl', 'version'));
  });
};

/** @type {(words: string) => Measure} A short command of `etcdctl`, with the start of its process. */
export const ctlStart = (words) => (running) => usageOf(ctlCommand(running, words), { runs: 20 });

/** @type {(signal: NodeJS.Signals) => Measure} From the start of the process until the member is idle. */
export const restart = (signal) => async (running) => {
  await running.member.restart(signal);
  await settle(running);
  return usageSinceStart(running.processes);
};
