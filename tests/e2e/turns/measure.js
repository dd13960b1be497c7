// @ts-check
/** Runs one mixed load on a new cluster and then again, with the activities and the probes in a process each. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Certificates } from '../../harness/certificates.js';
import { createCluster } from '../../harness/cluster.js';
import { ControlGroup } from '../../harness/control-group.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir, withScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Cluster } from '../../harness/cluster.js' */
/** @import { Member } from '../../harness/member.js' */
/** @import { TestProcess } from '../../harness/processes.js' */
/** @import { Scope } from '../../harness/scope.js' */
/** @import { Load } from './draw.js' */
/** @import { Tally } from './overload-measure.js' */

/**
 * @typedef {object} Figures The progress and the latency of one activity or probe.
 * @property {number} offered Requests, events or keys.
 * @property {number} done
 * @property {number} p99Ms What never ended counts with its age.
 * @property {number} maxMs
 * @property {number} errors
 * @property {string} [error] The first one.
 * @property {number} unended What was still awaited at the end.
 *
 * @typedef {object} Outcome
 * @property {(typeof passes)[number]} pass
 * @property {string} [failure] Why the load could not be measured.
 * @property {number} elections
 * @property {boolean} isLeaseLost
 * @property {string[]} kills The members that ended, each with its signal or exit code.
 * @property {string[]} violations Of the order of events, of their delivery exactly once, or of true progress.
 * @property {Record<string, Figures>} probes
 * @property {Record<string, Figures>} activities
 * @property {number} peakMiB The largest resident size of a surviving member.
 * @property {number} generatorCores The generator has one thread, so near 1 it was the limit.
 *
 * @typedef {{ meters: Record<string, Figures>, violations: string[], cores: number, elections: number, isLeaseLost: boolean, crowds?: Tally[] }} Report
 */

/** With four seconds of measurement and three for late responses, no pass runs for more than 20 seconds. */
const prepareTimeoutMs = 13_000;
const metricsTimeoutMs = 1000;

/** The probes grant their lease again, so that of the first pass must have expired. */
const leaseEndMs = 2700;

/** A new member's p99 is that of its first 200 ms, in which V8 has compiled nothing yet. So each load runs twice. */
export const passes = /** @type {const} */ (['new', 'warm']);

/** @type {(load: Load, program: string, count?: number) => Promise<Outcome[]>} A kill or a failure ends the passes. */
export const measure = (load, program, count = passes.length) =>
  withScope(async (scope) => {
    const { cluster, certificates } = await boot(scope, load, program);
    /** @type {Outcome[]} */
    const outcomes = [];
    for (const pass of passes.slice(0, count)) {
      if (outcomes.some(({ failure, kills }) => failure !== undefined || kills.length > 0)) break;
      if (outcomes.length > 0) await sleep(leaseEndMs);
      outcomes.push({ pass, ...(await measurePass(scope, cluster, { ...load, certificates: certificates?.dir })) });
    }
    return outcomes;
  });

/** @type {(scope: Scope, cluster: Cluster, load: Load & { certificates: string | undefined }) => Promise<Omit<Outcome, 'pass'>>} */
async function measurePass(scope, cluster, load) {
  const leader = await cluster.leader();
  const followers = load.isLeaderOnly ? [] : cluster.members.filter((member) => member !== leader);
  const endpoints = [leader, ...followers].map(({ endpoint }) => endpoint);
  const plan = JSON.stringify({ ...load, endpoints });
  const changesBefore = await leaderChanges(cluster);
  const { activities, probes, failure } = await generate(scope, plan).catch((/** @type {Error} */ error) => ({
    activities: undefined,
    probes: undefined,
    failure: error.message,
  }));
  const changes = (await leaderChanges(cluster)).map((count, i) => count - (changesBefore[i] ?? 0));
  const ended = cluster.members.filter(({ process }) => !process?.isRunning);
  return {
    ...(failure !== undefined && { failure }),
    elections: Math.max(probes?.elections ?? 0, ...changes),
    isLeaseLost: probes?.isLeaseLost ?? false,
    kills: await Promise.all(ended.map(async ({ name, process }) => `${name}: ${await process?.exited}`)),
    violations: [...(activities?.violations ?? []), ...(probes?.violations ?? [])],
    probes: probes?.meters ?? {},
    activities: activities?.meters ?? {},
    peakMiB: Math.max(...cluster.members.map(peakMiBOf)),
    generatorCores: activities?.cores ?? 0,
  };
}

/** @type {(scope: Scope, load: Load, program: string) => Promise<{ cluster: Cluster, certificates: Certificates | undefined }>} */
async function boot(scope, { members, isTls, identities, memoryMiB }, program) {
  const certificates = isTls ? new Certificates(tempDir(scope)) : undefined;
  for (let i = 0; i < identities; i++) certificates?.issue(`client${i}`);
  const cluster = await createCluster(scope, {
    programs: Array(members).fill(program),
    flags: ['--log-level=error', '--quota-backend-bytes=8589934592'],
    ...(certificates && { certificates }),
  });
  if (memoryMiB !== undefined)
    for (const member of cluster.members) new ControlGroup(scope, 'memory', member).limitMemory(memoryMiB * 2 ** 20);
  await cluster.boot();
  return { cluster, certificates };
}

/** @type {(scope: Scope, plan: string) => Promise<{ activities: Report, probes: Report, failure?: undefined }>} */
async function generate(scope, plan) {
  const activities = await ready(startProcess(scope, commandOf('turns', plan)));
  const probes = await ready(startProcess(scope, commandOf('turns', '-probes', plan)));
  activities.signal('SIGUSR1');
  return { activities: await reportOf(activities), probes: await reportOf(probes) };
}

/** @type {(generator: TestProcess, timeoutMs?: number) => Promise<TestProcess>} */
export async function ready(generator, timeoutMs = prepareTimeoutMs) {
  const isReady = () => generator.stdout.startsWith('ready');
  await waitFor('the load to be prepared', () => isReady() || !generator.isRunning, timeoutMs);
  if (!isReady()) throw new Error(`could not prepare the load: ${generator.stderr.trim()}`);
  return generator;
}

/** @type {(generator: TestProcess) => Promise<Report>} */
export async function reportOf(generator) {
  if ((await generator.ended()) !== 0) throw new Error(`the generator failed: ${generator.stderr.trim()}`);
  return JSON.parse(generator.stdout.slice('ready'.length));
}

/** @type {(cluster: Cluster) => Promise<number[]>} A member that does not respond has seen none. */
export const leaderChanges = ({ members }) =>
  Promise.all(
    members.map(async (each) => (await each.metric('etcd_server_leader_changes_seen_total', metricsTimeoutMs)) ?? 0),
  );

/** @type {(member: Member) => number} */
function peakMiBOf({ process }) {
  try {
    const kib = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${process?.pid}/status`, 'utf8'))?.[1] ?? 0;
    return Math.round(Number(kib) / 1024);
  } catch {
    return 0;
  }
}
