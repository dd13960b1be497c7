/** `quorate gateway start` beside `etcd gateway start`, in front of members of both kinds, for a real client. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { freePort } from '../../../bench/servers.js';
import { Certificates } from '../../harness/certificates.js';
import { at, serve } from '../discovery/dns.js';
import { kinds, Member, Program } from '../discovery/member.js';
import { commandOf, endAlike } from './command-lines.js';

const run = promisify(execFile);
const ready = 'ready to proxy client requests';

/** Starts a gateway of either kind on a free port. */
async function start(kind, work, { name, flags, env, host = '127.0.0.1', port }) {
  const listening = port ?? (await freePort());
  const args = ['gateway', 'start', `--listen-addr=${host}:${listening}`, ...flags];
  const gateway = new Program(commandOf(kind, args), { log: join(work, `${name}-${kind}.log`), env });
  return Object.assign(gateway, { port: listening });
}

/** Command lines that print something and end. `PORT` is a free port. */
const ends = [
  ['gateway'],
  ['gateway', 'st'],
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

const etcdctl = async (port, ...args) => {
  const env = { ...process.env, ETCDCTL_API: '3' };
  const flags = [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=60s', '--command-timeout=60s'];
  return (await run('etcdctl', [...flags, ...args], { env })).stdout;
};

/** The endpoints come from DNS. The record changes from a member of one kind to one of the other. */
export async function movingCluster(work) {
  const members = [];
  for (const kind of kinds) members.push(await Member.start(kind, { work, name: `moving-${kind}`, flags: [] }));
  const [first, second] = members;
  await Promise.all(members.map((member) => member.ready()));
  const service = '_etcd-client._tcp.moving.test';
  const records = { [service]: [at(first.ports.port)] };
  const { server, env } = await serve(records);
  const flags = ['--discovery-srv=moving.test', '--insecure-discovery', '--retry-delay=100ms'];
  const gateway = await start('quorate', work, { name: 'moving', flags, env });
  await gateway.says(ready);
  equal(await etcdctl(gateway.port, 'put', 'where', 'first'), 'OK\n');
  records[service] = [at(second.ports.port)];
  await gateway.says('discovered cluster from SRV', ({ endpoints }) => endpoints[0].endsWith(`:${second.ports.port}`));
  await first.stop();
  equal(await etcdctl(gateway.port, 'put', 'where', 'second'), 'OK\n');
  equal(await etcdctl(gateway.port, 'get', 'where', '--print-value-only'), 'second\n');
  equal(await gateway.stop(), 'SIGTERM');
  await second.stop();
  await server[Symbol.asyncDispose]();
}

/** etcd compares only the addresses in its flags, so a gateway on all addresses accepts itself. */
export async function ownEndpoint(work) {
  for (const kind of kinds) {
    const port = await freePort();
    const options = { name: 'loop', flags: [`--endpoints=127.0.0.1:${port}`], host: '0.0.0.0', port };
    const gateway = await start(kind, work, options);
    if (kind === 'quorate') equal((await gateway.refusal()).code, 1);
    else await gateway.says(ready);
    await gateway.stop();
  }
}

/** A record leads to a server whose certificate is for another domain. etcd never looks at it. */
export async function forgedRecords(work) {
  const certificates = new Certificates(work);
  const forged = certificates.issue('forged', { hosts: ['elsewhere.test'] });
  const member = await Member.start('etcd', {
    ...{ work, name: 'forged', schemes: ['https', 'http'] },
    flags: [`--cert-file=${forged}.crt`, `--key-file=${forged}.key`],
  });
  await member.ready();
  const { server, env } = await serve({ '_etcd-client-ssl._tcp.safe.test': [at(member.ports.port)] });
  const flags = ['--discovery-srv=safe.test', `--trusted-ca-file=${certificates.path('authority.crt')}`];
  const reached = {};
  for (const kind of kinds) {
    const gateway = await start(kind, work, { name: 'forged', flags, env });
    await gateway.says(ready);
    reached[kind] = await isServed(gateway.port);
    if (kind === 'quorate') {
      const { error } = await gateway.says('failed to activate endpoint (stay inactive for another interval)');
      match(error, /certificate is valid for elsewhere\.test, not localhost/);
    }
    await gateway.stop();
  }
  deepEqual(reached, { etcd: true, quorate: false });
  await member.stop();
  await server[Symbol.asyncDispose]();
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
