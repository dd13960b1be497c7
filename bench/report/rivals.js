// @ts-check
/**
 * ZooKeeper from Debian and Consul from conda-forge, on loopback and with their defaults. Like etcd, both sync each
 * write on a quorum before they answer.
 */
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePort } from '../../tests/harness/member.js';
import { pageOf } from '../../tests/harness/page.js';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf, root } from '../../tests/harness/programs.js';
import { defer, tempDir } from '../../tests/harness/scope.js';
import { waitFor } from '../../tests/harness/wait.js';
import { leaderFirst } from './measure.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { System } from './measure.js' */

const zooKeeperJar = '/usr/share/java/zookeeper.jar';
const classes = join(root, 'tmp', 'zookeeper-load');
const consulPrefix = join(root, 'tmp', 'conda', 'consul');
const consulProgram = join(consulPrefix, 'bin', 'consul');
const consulEnv = { CHECKPOINT_DISABLE: '1' };

/** @returns {Promise<System>} */
export async function zooKeeper() {
  if (!existsSync(zooKeeperJar)) throw new Error("ZooKeeper is missing: install Debian's package zookeeper");
  await outputOf(['javac', '-cp', zooKeeperJar, '-d', classes, join(root, 'bench', 'report', 'ZooKeeperLoad.java')]);
  const classPath = `${zooKeeperJar}:${classes}`;
  const version = await outputOf(['java', '-cp', classPath, 'org.apache.zookeeper.version.VersionInfoMain']);
  return {
    name: 'zookeeper',
    version: /\d+\.\d+\.\d+/.exec(version)?.[0] ?? 'unknown',
    // Server and client both compile their code while they run.
    warmupSeconds: 12,
    generator: () => ['java', '-cp', classPath, 'ZooKeeperLoad'],
    async start(scope, { members }) {
      const ports = await portsOf(members, ['client', 'quorum', 'election']);
      const servers = ports.map(({ quorum, election }, i) => `server.${i + 1}=127.0.0.1:${quorum}:${election}`);
      const processes = ports.map(({ client }, i) => {
        const dir = tempDir(scope);
        const settings = [
          ...['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'forceSync=yes', 'maxClientCnxns=0'],
          ...['admin.enableServer=false', 'clientPortAddress=127.0.0.1', `clientPort=${client}`, `dataDir=${dir}`],
          ...(members > 1 ? servers : []),
        ];
        writeFileSync(join(dir, 'myid'), `${i + 1}\n`);
        writeFileSync(join(dir, 'zoo.cfg'), `${settings.join('\n')}\n`);
        const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
        return launch(scope, ['java', '-cp', zooKeeperJar, main, join(dir, 'zoo.cfg')]);
      });
      for (const { client } of ports)
        await whileRunning(processes, async () => /^Mode: /m.test(await statusOf(client)));
      const clients = ports.map(({ client }) => client);
      const leads = await Promise.all(clients.map(async (port) => !/^Mode: follower/m.test(await statusOf(port))));
      return { endpoints: leaderFirst(clients, leads), processes, flags: [] };
    },
  };
}

/** @returns {Promise<System>} */
export async function consul() {
  if (!existsSync(consulProgram)) {
    const source = ['--override-channels', '--channel', 'conda-forge'];
    await outputOf(['micromamba', 'create', '--yes', '--prefix', consulPrefix, ...source, 'consul']);
  }
  return {
    name: 'consul',
    warmupSeconds: 4,
    version: /\d+\.\d+\.\d+/.exec(await outputOf([consulProgram, 'version'], { env: consulEnv }))?.[0] ?? 'unknown',
    generator: () => commandOf('load', '--system=consul'),
    async start(scope, { members }) {
      const all = await portsOf(members, ['http', 'server', 'serf_lan']);
      for (const ports of all) ports.serf_lan = await unreservedPort();
      const processes = all.map((ports, i) => {
        const dir = tempDir(scope);
        const settings = {
          node_name: `m${i}`,
          server: true,
          bootstrap_expect: members,
          data_dir: join(dir, 'data'),
          bind_addr: '127.0.0.1',
          client_addr: '127.0.0.1',
          ports: { ...ports, dns: -1, serf_wan: -1 },
          retry_join: all.map(({ serf_lan }) => `127.0.0.1:${serf_lan}`),
          retry_interval: '1s',
          disable_update_check: true,
          log_level: 'err',
          // The value that Consul recommends for production.
          performance: { raft_multiplier: 1 },
        };
        writeFileSync(join(dir, 'consul.json'), JSON.stringify(settings));
        return launch(scope, [consulProgram, 'agent', `-config-file=${join(dir, 'consul.json')}`], consulEnv);
      });
      for (const { http } of all) {
        await whileRunning(processes, async () => {
          const peers = await pageOf(http, '/v1/operator/raft/configuration', 1000);
          return peers?.match(/"Voter":true/g)?.length === members;
        });
      }
      const clients = all.map(({ http }) => http);
      const leader = JSON.parse(await pageOf(clients[0], '/v1/status/leader', 1000));
      const leads = all.map(({ server }) => leader === `127.0.0.1:${server}`);
      return { endpoints: leaderFirst(clients, leads), processes, flags: [] };
    },
  };
}

/**
 * @template {string} Use
 * @param {number} members
 * @param {readonly Use[]} uses
 * @returns {Promise<Record<Use, number>[]>}
 */
function portsOf(members, uses) {
  const one = async () => Object.fromEntries(await Promise.all(uses.map(async (use) => [use, await freePort()])));
  return Promise.all(Array.from({ length: members }, one));
}

/**
 * @param {Scope} scope
 * @param {Command} command
 * @param {NodeJS.ProcessEnv} [env]
 */
function launch(scope, command, env = {}) {
  const child = new TestProcess(command, { env });
  defer(scope, () => child.stop('SIGKILL'));
  return child;
}

/**
 * @param {readonly TestProcess[]} processes
 * @param {() => Promise<boolean>} isReady
 */
function whileRunning(processes, isReady) {
  return waitFor('the servers', () => {
    const ended = processes.find(({ isRunning }) => !isRunning);
    if (ended !== undefined) throw new Error(`a server did not start: ${ended.tail}`);
    return isReady();
  });
}

/** Gossip needs UDP too, and `freePort` reserves a port by binding that. */
async function unreservedPort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  await once(server.close(), 'close');
  return port;
}

/** @param {number} port */
function statusOf(port) {
  const socket = connect(port, '127.0.0.1');
  // A server that is still starting may neither answer nor close the connection.
  socket.setTimeout(1000, () => socket.destroy());
  socket.write('srvr');
  return text(socket).catch(() => '');
}
