/** `quorate gateway start` beside `etcd gateway start`, in front of members of both kinds, for a real client. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { Certificates } from '../../harness/certificates.js';
import { freePort } from '../../harness/member.js';
import { outputOf, startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { at, serve } from '../discovery/dns.js';
import { kinds, launch, launchSecured, programOf } from '../discovery/member.js';
import { endAlike } from './command-lines.js';

const ready = 'ready to proxy client requests';

/** Starts a gateway of either kind on a free port. */
async function start(t, kind, { flags, env, host = '127.0.0.1', port }) {
  const listening = port ?? (await freePort());
  const args = ['gateway', 'start', `--listen-addr=${host}:${listening}`, ...flags];
  const gateway = startProcess(t, commandOf(programOf(kind), ...args), { env });
  return Object.assign(gateway, { port: listening });
}

/** Command lines that print something and end. `PORT` is a free port. */
const ends = [
  ['gateway'],
  ['gateway', '--listen-addr=a'],
  ['gateway', 'start', '--help'],
  ['gateway', 'start', '--listen=a'],
  ['gateway', 'start', '--retry-delay=5'],
  ['gateway', 'start', '--insecure-discovery=perhaps'],
  ['gateway', 'start', '--endpoints'],
  ['gateway', 'start', '--endpoints='],
  ['gateway', 'start', '--endpoints=127.0.0.1:PORT,http://b'],
  ['gateway', 'start', '--endpoints', '127.0.0.1:PORT', '--endpoints', 'c'],
  ['gateway', 'start', '--endpoints=nowhere.invalid:1'],
  ['gateway', 'start', '--listen-addr=a'],
  ['gateway', 'start', '--listen-addr=nowhere.invalid:1'],
  ['gateway', 'start', '--listen-addr=192.0.2.1:PORT'],
  ['gateway', 'start', '--listen-addr=127.0.0.1:PORT', '--endpoints=127.0.0.1:PORT'],
  ['gateway', 'start', '--listen-addr=127.0.0.1:PORT', '--endpoints=127.0.0.1:1,http://localhost:PORT'],
  ['gateway', 'start', '--discovery-srv=nowhere.invalid'],
];

/** The help for this flag is others, because it does more here. */
const withoutNews = (text) => text.replace(/(--trusted-ca-file string).*/, '$1');

export async function commandLines() {
  const port = await freePort();
  const lines = ends.map((line) => line.map((arg) => arg.replaceAll('PORT', port)));
  await endAlike(lines, withoutNews);
}

const etcdctl = (port, ...args) => {
  const flags = [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=60s', '--command-timeout=60s'];
  return outputOf(['etcdctl', ...flags, ...args], { env: { ETCDCTL_API: '3' } });
};

/** The endpoints come from DNS. The record changes from a member of one kind to one of the other. */
export async function movingCluster(t) {
  const members = [];
  for (const kind of kinds) members.push(await launch(t, kind));
  const [first, second] = members;
  await Promise.all(members.map((member) => member.ready()));
  const service = '_etcd-client._tcp.moving.test';
  const records = { [service]: [at(first.port)] };
  const { env } = await serve(t, records);
  const flags = ['--discovery-srv=moving.test', '--insecure-discovery', '--retry-delay=100ms'];
  const gateway = await start(t, 'quorate', { flags, env });
  await gateway.logged(ready);
  equal(await etcdctl(gateway.port, 'put', 'where', 'first'), 'OK\n');
  records[service] = [at(second.port)];
  await gateway.logged('discovered cluster from SRV', ({ endpoints }) => endpoints[0].endsWith(`:${second.port}`));
  await first.stop();
  equal(await etcdctl(gateway.port, 'put', 'where', 'second'), 'OK\n');
  equal(await etcdctl(gateway.port, 'get', 'where', '--print-value-only'), 'second\n');
  equal(await gateway.stop(), 'SIGTERM');
}

/** etcd compares only the addresses in its flags, so a gateway on all addresses accepts itself. */
export async function ownEndpoint(t) {
  for (const kind of kinds) {
    const port = await freePort();
    const options = { flags: [`--endpoints=127.0.0.1:${port}`], host: '0.0.0.0', port };
    const gateway = await start(t, kind, options);
    if (kind === 'quorate') equal(await gateway.ended(), 1);
    else await gateway.logged(ready);
    await gateway.stop();
  }
}

/** A record leads to a server whose certificate is for another domain. etcd never looks at it. */
export async function forgedRecords(t) {
  const certificates = new Certificates(tempDir(t));
  const forged = certificates.issue('forged', { hosts: ['elsewhere.test'] });
  const member = await launchSecured(t, 'etcd', forged);
  await member.ready();
  const { env } = await serve(t, { '_etcd-client-ssl._tcp.safe.test': [at(member.port)] });
  const flags = ['--discovery-srv=safe.test', `--trusted-ca-file=${certificates.path('authority.crt')}`];
  const reached = {};
  for (const kind of kinds) {
    const gateway = await start(t, kind, { flags, env });
    await gateway.logged(ready);
    reached[kind] = await isServed(gateway.port);
    if (kind === 'quorate') {
      const { error } = await gateway.logged('failed to activate endpoint (stay inactive for another interval)');
      match(error, /certificate is valid for elsewhere\.test, not localhost/);
    }
    await gateway.stop();
  }
  deepEqual(reached, { etcd: true, quorate: false });
}

/** Whether a client that verifies nothing reaches somebody behind the gateway. */
async function isServed(port) {
  const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false });
  const isSecure = await Promise.race([
    once(socket, 'secureConnect').then(
      () => true,
      () => false,
    ),
    once(socket, 'close').then(() => false),
  ]);
  socket.destroy();
  return isSecure;
}
