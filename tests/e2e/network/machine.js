// @ts-check
/** The machine that `run.js` gives to a test file: its name files, its name server, and the programs on it. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { NameServer } from '../../../dist/net/fixtures/name-server.js';
import { run, TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { NameRecords } from '../../../dist/net/fixtures/name-server.js' */
/** @import { Scope } from '../../harness/scope.js' */

if (Object.keys(networkInterfaces()).length > 0)
  throw new Error('start this with npm run test:full, which gives it namespaces of its own');
execFileSync('ip', ['link', 'set', 'lo', 'up']);
for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];

const etc = tempDir({ after });
const usualFiles = {
  hosts: '127.0.0.1 localhost',
  'resolv.conf': 'nameserver 127.0.0.1',
  'nsswitch.conf': 'hosts: files dns',
};

/** @param {Partial<typeof usualFiles>} [files] The others get their usual content. */
export function writeNameFiles(files) {
  for (const [name, text] of Object.entries({ ...usualFiles, ...files })) writeFileSync(join(etc, name), `${text}\n`);
}

writeNameFiles();
for (const name of Object.keys(usualFiles)) execFileSync('mount', ['--bind', join(etc, name), `/etc/${name}`]);

/**
 * @param {Scope} scope
 * @param {NameRecords} records
 */
export async function serveNames(scope, records, delayMs = 0) {
  const server = await NameServer.start(records, 53, delayMs);
  defer(scope, () => server[Symbol.asyncDispose]());
  return server;
}

/**
 * Starts a program that runs until the scope ends.
 *
 * @param {Scope} scope
 * @param {readonly [program: string, ...args: string[]]} command
 * @param {NodeJS.ProcessEnv} [env]
 */
export function start(scope, command, env = {}) {
  const child = new TestProcess(commandOf(...command), { cwd: tempDir(scope), env });
  defer(scope, () => child.stop('SIGKILL'));
  return child;
}

/**
 * Resolves to whether `quoratectl` or `etcdctl` can write a key. A wrong "no" takes a stall of five seconds.
 *
 * @param {string} program The kind of server: `quorate` or `etcd`.
 * @param {readonly string[]} flags
 * @param {NodeJS.ProcessEnv} [env]
 */
export async function canPut(program, flags, env = {}) {
  const command = commandOf(`${program}ctl`, '--dial-timeout=5s', '--command-timeout=5s', ...flags, 'put', 'a', '1');
  return (await run(command, { env })).code === 0;
}

/** @type {(...args: Parameters<typeof canPut>) => Promise<unknown>} */
export const untilPut = (...args) => waitFor(`a put with ${args[1].join(' ')}`, () => canPut(...args), 60_000);

/**
 * The flags of one of the members `m1.test`, `m2.test` and so on. Its client port is 2000 plus its number, and its peer
 * port 3000 plus its number.
 *
 * @param {number} number
 * @param {{ size: number, dir: string, certificates?: import('../../harness/certificates.js').Certificates }} cluster
 */
export function namedMember(number, { size, dir, certificates }) {
  const scheme = certificates === undefined ? 'http' : 'https';
  /** @param {number} each */
  const peerUrl = (each) => `${scheme}://m${each}.test:${3000 + each}`;
  const name = `m${number}`;
  const files = certificates?.issue(name, { hosts: ['gone.test', `${name}.test`] });
  const tls = [
    `cert-file=${files}.crt`,
    `key-file=${files}.key`,
    `trusted-ca-file=${certificates?.path('authority.crt')}`,
  ];
  return [
    `--name=${name}`,
    `--data-dir=${join(dir, name)}`,
    `--initial-cluster=${Array.from({ length: size }, (_, i) => `m${i + 1}=${peerUrl(i + 1)}`)}`,
    `--initial-advertise-peer-urls=${peerUrl(number)}`,
    `--listen-peer-urls=${scheme}://0.0.0.0:${3000 + number}`,
    `--listen-client-urls=http://127.0.0.1:${2000 + number}`,
    `--advertise-client-urls=http://127.0.0.1:${2000 + number}`,
    ...(files === undefined ? [] : [...tls, 'client-cert-auth'].map((flag) => `--peer-${flag}`)),
  ];
}
