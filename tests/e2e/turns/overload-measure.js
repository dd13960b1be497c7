// @ts-check
/** Runs one overload on a new cluster or proxy, with the crowds and the probes in a process each. */
import { Certificates } from '../../harness/certificates.js';
import { createCluster } from '../../harness/cluster.js';
import { ControlGroup } from '../../harness/control-group.js';
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir, withScope } from '../../harness/scope.js';
import { leaderChanges, ready, reportOf } from './measure.js';

/** @import { TestProcess } from '../../harness/processes.js' */
/** @import { Scope } from '../../harness/scope.js' */
/** @import { Figures, Report } from './measure.js' */
/** @import { Overload } from './overload-draw.js' */

/**
 * @typedef {Figures & { rejected: number, reasons: Record<string, number> }} Tally The results of one crowd.
 * @typedef {{ totalMiB: number, socketMiB: number }} Peak Of any one process. The total is anonymous memory and sockets.
 *
 * @typedef {object} Survival
 * @property {string} [failure] Why the load could not be measured.
 * @property {string[]} kills The processes that ended, each with its signal or exit code.
 * @property {number} elections
 * @property {boolean} isLeaseLost
 * @property {string[]} violations
 * @property {Tally[]} crowds
 * @property {Record<string, Figures>} probes
 * @property {Peak} peak
 */

/** An emulated member needs minutes to accept a crowd. */
const prepareTimeoutMs = 600_000;
/** The calls that are left by then count as never ended, even if they make progress. */
const runTimeoutMs = 90_000;
const sampleMs = 20;

/** @type {(load: Overload, program: string) => Promise<Survival>} */
export const measureOverload = (load, program) =>
  withScope(async (scope) => {
    const { cluster, servers, groups, ...target } = await boot(scope, load, program);
    const peak = trackPeak(scope, groups);
    const changesBefore = await leaderChanges(cluster);
    const killed = Promise.race([...servers.values()].map(({ exited }) => exited));
    const outcome = await generate(scope, JSON.stringify({ ...load, ...target }), killed);
    const changes = (await leaderChanges(cluster)).map((count, i) => count - (changesBefore[i] ?? 0));
    const ended = [...servers].filter(([, server]) => !server.isRunning);
    return {
      ...outcome,
      kills: await Promise.all(ended.map(async ([name, { exited }]) => `${name}: ${await exited}`)),
      elections: Math.max(outcome.elections, ...changes),
      peak,
    };
  });

/**
 * @param {Scope} scope
 * @param {Overload} load
 * @param {string} program
 */
async function boot(scope, load, program) {
  const certificates = load.isTls ? new Certificates(tempDir(scope)) : undefined;
  for (let i = 0; i < load.identities; i++) certificates?.issue(`client${i}`);
  const cluster = await createCluster(scope, {
    programs: Array(load.members).fill(program),
    flags: ['--log-level=warn', '--quota-backend-bytes=8589934592'],
    ...(certificates && load.proxy === undefined && { certificates }),
  });
  const groups = load.proxy === undefined ? cluster.members.map((member) => limit(scope, member, load)) : [];
  await cluster.boot();
  const leader = await cluster.leader();
  const servers = new Map(cluster.members.flatMap(({ name, process }) => (process ? [[name, process]] : [])));
  const common = { cluster, servers, certificates: certificates?.dir };
  // Spreading the load would not overload any of them.
  if (load.proxy === undefined) return { ...common, groups, endpoints: [leader.endpoint] };

  const port = await freePort();
  const group = limit(scope, { port, stop: async (how) => servers.get('proxy')?.stop(how), wrap: (all) => all }, load);
  const own = certificates?.issue('proxy', { hosts: ['127.0.0.1'] });
  const flags = [
    ...[`--endpoints=${leader.endpoint}`, `--listen-addr=127.0.0.1:${port}`, `--data-dir=${tempDir(scope)}`],
    ...(load.proxy === 'namespace' ? ['--namespace=app/'] : []),
    ...(certificates ? [`--cert-file=${own}.crt`, `--key-file=${own}.key`] : []),
    ...(certificates ? [`--trusted-ca-file=${certificates.path('authority.crt')}`] : []),
  ];
  const proxy = startProcess(scope, group.wrap(commandOf(program, 'grpc-proxy', 'start', ...flags)));
  servers.set('proxy', proxy);
  await proxy.logged('started gRPC proxy');
  return { ...common, groups: [group], endpoints: [`127.0.0.1:${port}`] };
}

/** @type {(scope: Scope, server: ConstructorParameters<typeof ControlGroup>[2], load: Overload) => ControlGroup} */
function limit(scope, server, { memoryMiB, isUnlimited }) {
  const group = new ControlGroup(scope, 'memory', server);
  if (!isUnlimited) group.limitMemory(memoryMiB * 2 ** 20);
  group.countSockets();
  return group;
}

/** @type {(scope: Scope, groups: ControlGroup[]) => Peak} The result is updated until the scope ends. */
function trackPeak(scope, groups) {
  const peak = { totalMiB: 0, socketMiB: 0 };
  const timer = setInterval(() => {
    for (const { anonymousBytes, socketBytes } of groups.map(({ usage }) => usage)) {
      peak.totalMiB = Math.max(peak.totalMiB, Math.round((anonymousBytes + socketBytes) / 2 ** 20));
      peak.socketMiB = Math.max(peak.socketMiB, Math.round(socketBytes / 2 ** 20));
    }
  }, sampleMs);
  defer(scope, () => clearInterval(timer));
  return peak;
}

/** @type {(scope: Scope, plan: string, killed: Promise<unknown>) => Promise<Omit<Survival, 'kills' | 'peak'>>} */
export async function generate(scope, plan, killed) {
  try {
    const { crowds, probes } = await runGenerators(scope, plan, killed);
    const { elections, isLeaseLost, meters } = probes;
    const violations = [...crowds.violations, ...probes.violations];
    return { elections, isLeaseLost, violations, crowds: crowds.crowds ?? [], probes: meters };
  } catch (error) {
    return { failure: String(error), elections: 0, isLeaseLost: false, violations: [], crowds: [], probes: {} };
  }
}

/** @type {(scope: Scope, plan: string, killed: Promise<unknown>) => Promise<{ crowds: Report, probes: Report }>} */
async function runGenerators(scope, plan, killed) {
  // The probes come first, as a client that was there before the overload.
  const probes = await ready(startProcess(scope, commandOf('turns', '-probes', plan)), prepareTimeoutMs);
  const crowds = startProcess(scope, commandOf('turns', plan));
  // After a kill, nothing else counts.
  void killed.then(() => [crowds, probes].map((generator) => generator.signal('SIGKILL')));
  await ready(crowds, prepareTimeoutMs);
  crowds.signal('SIGUSR1');
  const timer = setTimeout(() => crowds.signal('SIGTERM'), runTimeoutMs);
  await crowds.exited.finally(() => clearTimeout(timer));
  probes.signal('SIGTERM');
  return { crowds: await reportOf(crowds), probes: await reportOf(probes) };
}
