// @ts-check
/** Patroni with its PostgreSQL, as the only node of a database cluster. It demotes PostgreSQL if it cannot renew its lock. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../../harness/member.js';
import { pageOf } from '../../../harness/page.js';
import { outputOf, startProcess } from '../../../harness/processes.js';
import { condaFolder, root } from '../../../harness/programs.js';
import { tempDir } from '../../../harness/scope.js';
import { waitFor } from '../../../harness/wait.js';

/** @import { Member } from '../../../harness/member.js' */
/** @import { Scope } from '../../../harness/scope.js' */

const requirements = fileURLToPath(new URL('requirements.txt', import.meta.url));
const hash = createHash('sha256').update(readFileSync(requirements)).digest('hex').slice(0, 12);
const venv = join(root, 'tmp', 'tools', `patroni-${hash}`);
const program = join(venv, 'bin', 'patroni');
const postgresVersion = '17';
const postgresFolder = () => condaFolder(`postgresql=${postgresVersion}`);
/** PostgreSQL refuses to run as root, and would outlive a killed Patroni. */
const confined = '--map-user=65534 --map-group=65534 --pid --ipc --mount-proc --kill-child'.split(' ');
/** The shortest TTL that Patroni accepts, with nearly its default time for retries. */
const timing = { ttl: 20, loop_wait: 2, retry_timeout: 9 };

/** Installs both programs below `tmp`, unless they are there. */
export async function installPatroni() {
  postgresFolder();
  if (existsSync(program)) return;
  await outputOf(['python3', '-m', 'venv', venv]);
  await outputOf([join(venv, 'bin', 'pip'), 'install', '--quiet', '--requirement', requirements]);
}

/**
 * Resolves when PostgreSQL is the primary. Patroni uses one member at a time, which it picks at random.
 *
 * @param {Scope} scope
 * @param {readonly Member[]} members
 * @param {string} logFile
 * @param {object} etcd3 Patroni's section of this name
 */
export async function startPatroni(
  scope,
  members,
  logFile,
  etcd3 = { hosts: members.map(({ endpoint }) => endpoint) },
) {
  const [dir, port, postgresPort] = [tempDir(scope), await freePort(), await freePort()];
  const config = {
    scope: 'accounts',
    name: 'only',
    restapi: { listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${port}` },
    etcd3,
    bootstrap: { dcs: timing, initdb: ['no-sync', { locale: 'C' }] },
    postgresql: {
      listen: `127.0.0.1:${postgresPort}`,
      connect_address: `127.0.0.1:${postgresPort}`,
      data_dir: join(dir, 'data'),
      bin_dir: postgresFolder(),
      pgpass: join(dir, 'pgpass'),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'postgres' } },
      parameters: { unix_socket_directories: '', dynamic_shared_memory_type: 'mmap', fsync: 'off' },
    },
  };
  const file = join(dir, 'patroni.yaml');
  writeFileSync(file, JSON.stringify(config));
  const patroni = startProcess(scope, ['unshare', ...confined, program, file], { logFile });
  await waitFor('a primary', () => {
    if (!patroni.isRunning) throw new Error(`Patroni has ended:\n${patroni.tail}`);
    return pageOf(port, '/primary', 2000);
  });
  return {
    /** The member that Patroni talks to now. */
    member() {
      const url = [...patroni.stderr.matchAll(/Selected new etcd server (\S+)/g)].at(-1)?.[1];
      return members.find((member) => member.url === url);
    },
    /** Throws unless PostgreSQL is the primary, and has been so all along. */
    async checkPrimary() {
      if (/demot/i.test(patroni.stderr)) throw new Error('Patroni has demoted PostgreSQL');
      if ((await pageOf(port, '/primary', 10_000)) === undefined) throw new Error('there is no primary');
    },
  };
}
