// @ts-check
/** Starts members that take etcd's flags: Go's, or those of a build of Quorate. */
import { join } from 'node:path';
import { Certificates } from '../../tests/harness/certificates.js';
import { slowDisk, slowLinks } from '../../tests/harness/cloud.js';
import { freePort } from '../../tests/harness/member.js';
import { pageOf } from '../../tests/harness/page.js';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer, tempDir } from '../../tests/harness/scope.js';
import { waitFor } from '../../tests/harness/wait.js';
import { leaderFirst } from './measure.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { Learner, Running, System } from './measure.js' */
/** @import { Scenario } from './scenarios.js' */

export const login = 'bench:secret';
const commonFlags = ['--log-level=error', `--quota-backend-bytes=${32 * 2 ** 30}`];

/**
 * @param {string} name
 * @param {(scenario: Scenario) => Command} command
 * @returns {System}
 */
export function etcdLike(name, command) {
  return {
    name,
    generator: () => commandOf('load'),
    start: (scope, scenario) => start(scope, scenario, command(scenario)),
  };
}

/**
 * @param {Scope} scope
 * @param {Scenario} scenario
 * @param {Command} command
 * @returns {Promise<Running>}
 */
async function start(scope, { members, cloud, secured, load }, command) {
  const isV2 = load?.system === 'v2';
  const ports = () => Promise.all(Array.from({ length: members }, () => freePort()));
  const [clientPorts, peerPorts, metricsPorts] = [await ports(), await ports(), await ports()];
  const reached = cloud ? await slowLinks(scope, [...clientPorts, ...peerPorts]) : [...clientPorts, ...peerPorts];
  const certificates = secured && new Certificates(tempDir(scope));
  const ca = certificates?.path('authority.crt');
  /** @param {number | undefined} port */
  const url = (port) => `${secured ? 'https' : 'http'}://127.0.0.1:${port}`;
  const cluster = reached.slice(members).map((port, i) => `m${i}=${url(port)}`);
  const processes = [];
  const dirs = [];
  for (let i = 0; i < members; i++) {
    const dir = cloud ? await slowDisk(scope) : tempDir(scope);
    dirs.push(dir);
    const child = new TestProcess([
      ...command,
      ...(isV2 ? ['--enable-v2'] : []),
      `--name=m${i}`,
      `--data-dir=${join(dir, 'data')}`,
      `--listen-client-urls=${url(clientPorts[i])}`,
      `--advertise-client-urls=${url(reached[i])}`,
      `--listen-peer-urls=${url(peerPorts[i])}`,
      `--initial-advertise-peer-urls=${url(reached[members + i])}`,
      `--listen-metrics-urls=http://127.0.0.1:${metricsPorts[i]}`,
      `--initial-cluster=${cluster.join()}`,
      ...commonFlags,
      ...(certificates ? tlsFlags(certificates, `m${i}`) : []),
      ...(secured === 'certificate' ? ['--client-cert-auth', `--trusted-ca-file=${ca}`] : []),
    ]);
    defer(scope, () => child.stop('SIGKILL'));
    processes.push(child);
  }
  for (const [i, child] of processes.entries()) {
    await waitFor('a healthy member', () => {
      if (!child.isRunning) throw new Error(`a member did not start: ${child.tail}`);
      return pageOf(metricsPorts[i], '/health', 1000);
    });
  }
  const leads = metricsPorts.map(async (port) =>
    /^etcd_server_is_leader 1$/m.test(await pageOf(port, '/metrics', 1000)),
  );
  const endpoints = leaderFirst(reached.slice(0, members), await Promise.all(leads));
  processes.push(...processes.splice(0, (await Promise.all(leads)).indexOf(true)));
  const metrics = () => Promise.all(metricsPorts.map(async (port) => (await pageOf(port, '/metrics', 10_000)) ?? ''));
  const first = {
    dataDir: join(dirs[0] ?? '', 'data'),
    addLearner: () => addLearner(scope, command, url(clientPorts[0]), cluster),
  };
  if (!certificates) return { endpoints, processes, flags: [], metrics, first };
  if (secured === 'certificate')
    return { endpoints, processes, flags: [`--ca=${ca}`, `--identity=${certificates.issue('bench')}`], metrics };
  await enableUsers(`--endpoints=${url(clientPorts[0])}`, `--cacert=${ca}`);
  return { endpoints, processes, flags: [`--ca=${ca}`, `--user=${login}`], metrics };
}

/** @type {(scope: Scope, command: Command, endpoint: string, cluster: readonly string[]) => Promise<Learner>} */
async function addLearner(scope, command, endpoint, cluster) {
  const [url, peerUrl] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  await outputOf(
    commandOf('etcdctl', `--endpoints=${endpoint}`, 'member', 'add', 'new', '--learner', `--peer-urls=${peerUrl}`),
  );
  const child = new TestProcess([
    ...command,
    '--name=new',
    `--data-dir=${join(tempDir(scope), 'data')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${cluster},new=${peerUrl}`,
    '--initial-cluster-state=existing',
    ...commonFlags,
  ]);
  defer(scope, () => child.stop('SIGKILL'));
  return { url, learner: child };
}

/**
 * @param {Certificates} certificates
 * @param {string} name
 */
function tlsFlags(certificates, name) {
  const path = certificates.issue(name, { hosts: ['127.0.0.1'] });
  return [
    ...['--', '--peer-'].flatMap((side) => [`${side}cert-file=${path}.crt`, `${side}key-file=${path}.key`]),
    `--peer-trusted-ca-file=${certificates.path('authority.crt')}`,
    '--peer-client-cert-auth',
  ];
}

/** @param {...string} flags */
export async function enableUsers(...flags) {
  const steps = [
    'user add root:secret',
    'user grant-role root root',
    'role add bench',
    'role grant-permission bench --from-key readwrite /',
    `user add ${login}`,
    'user grant-role bench bench',
    'auth enable',
  ];
  for (const step of steps) await outputOf(commandOf('etcdctl', ...flags, ...step.split(' ')));
}
