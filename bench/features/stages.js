// @ts-check
/** A stage is the servers and the data that several rows share. Each system gets its own. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderPlace } from '../../tests/harness/backup-places.js';
import { Certificates } from '../../tests/harness/certificates.js';
import { startCluster } from '../../tests/harness/cluster.js';
import { freePort } from '../../tests/harness/member.js';
import { pageOf } from '../../tests/harness/page.js';
import { startProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { tempDir } from '../../tests/harness/scope.js';
import { waitFor } from '../../tests/harness/wait.js';
import { generate } from '../load.js';
import { enableUsers } from '../report/etcd.js';
import { settle } from './meters.js';

/**
 * @import { Member } from '../../tests/harness/member.js'
 * @import { Command } from '../../tests/harness/programs.js'
 * @import { Scope } from '../../tests/harness/scope.js'
 * @import { Servers } from './meters.js'
 */

/**
 * @typedef {object} System etcd, or a build of Quorate.
 * @property {string} name
 * @property {string} [build] The folder of a build of Quorate.
 * @property {(program: string) => string} program Takes the name of one of etcd's programs, and returns the harness's
 *   name of its counterpart.
 *
 * @typedef {Record<string, string | number | boolean>} Load The flags of `tests/go/load`, in camel case.
 *
 * @typedef {object} Stage
 * @property {number} [members]
 * @property {'v2' | 'tls' | 'users' | 'quotas' | 'backups'} [feature] etcd runs without the last two, which it lacks.
 * @property {readonly Load[]} [fill]
 *
 * @typedef {Servers & { endpoint: string, flags: Load }} Target Servers, and what a load needs to reach them.
 * @typedef {Target & { scope: Scope, system: System, member: Member }} Running `member` is the leader.
 */

/** A scrub or a comparison of hashes begins a minute after the start, and would be charged to an arbitrary row. */
const withoutChecks = ['--scrub-interval=0', '--hash-check-interval=0'];

/** @type {(scope: Scope, system: System, stage: Stage) => Promise<Running>} */
export async function startStage(scope, system, { members = 1, feature, fill = [] }) {
  const certificates = feature === 'tls' ? new Certificates(tempDir(scope)) : undefined;
  const cluster = await startCluster(scope, {
    programs: Array(members).fill(system.program(feature === 'v2' ? 'etcd-3.4' : 'etcd')),
    flags: [
      // On a busy machine, the default timeout would cause elections.
      ...(members > 1 ? ['--election-timeout=5000'] : []),
      ...(feature === 'v2' ? ['--enable-v2', '--logger=zap'] : []),
      ...(system.build === undefined ? [] : [...withoutChecks, ...ownFlags(scope, feature)]),
      '--log-level=error',
    ],
    env: { NODE_EXTRA_CA_CERTS: undefined },
    ...(certificates && { certificates }),
  });
  const member = await cluster.leader();
  if (feature === 'users') await enableUsers(`--endpoints=${member.endpoint}`);
  /** @type {Running} */
  const running = {
    scope,
    system,
    member,
    endpoint: member.endpoint,
    flags: {
      ...(certificates && { ca: certificates.path('authority.crt'), identity: certificates.issue('bench') }),
      ...(feature === 'users' && { user: 'root:secret' }),
    },
    get processes() {
      return cluster.members.flatMap(({ process }) => process ?? []);
    },
    metrics: async () => {
      const ours = system.build === undefined ? [] : cluster.members;
      return Promise.all(ours.map(async ({ metricsPort }) => (await pageOf(metricsPort, '/metrics', 60_000)) ?? ''));
    },
  };
  for (const load of fill) await send(running, load);
  await settle(running);
  return running;
}

/** @type {(scope: Scope, feature: Stage['feature']) => string[]} */
function ownFlags(scope, feature) {
  if (feature === 'backups') return [...folderPlace(scope).flags, '--backup-verify-interval=0'];
  if (feature !== 'quotas') return [];
  const path = join(tempDir(scope), 'quotas.json');
  writeFileSync(path, JSON.stringify({ rules: [{ eachChildOf: '/', liveBytes: '1GB', bytesPerSecond: '1GB' }] }));
  return [`--quotas-file=${path}`];
}

/** @type {(target: Target, load: Load) => Promise<unknown>} */
export const send = ({ endpoint, flags }, load) => generate([{ endpoint }], { ...flags, ...withDefaults(load) });

/** @type {(load: Load) => Load} */
export const withDefaults = (load) => ({ values: 'phrases', clients: 16, connections: 2, ...load });

/** @type {(running: Running, program: string, ...args: string[]) => Command} */
export const commandIn = ({ system }, program, ...args) => commandOf(system.program(program), ...args);

/** @type {(scope: Scope, running: Running, kind: 'grpc-proxy' | 'gateway') => Promise<Target>} */
export async function startProxy(scope, running, kind) {
  const port = await freePort();
  const endpoint = `127.0.0.1:${port}`;
  const flags = [`--endpoints=${running.endpoint}`, `--listen-addr=${endpoint}`];
  if (kind === 'grpc-proxy') flags.push(`--advertise-client-url=${endpoint}`, `--data-dir=${tempDir(scope)}`);
  const proxy = startProcess(scope, commandIn(running, 'etcd', kind, 'start', ...flags));
  await waitFor('a healthy proxy', () => pageOf(port, '/health', 10_000));
  return { endpoint, flags: {}, processes: [proxy], metrics: async () => [] };
}
