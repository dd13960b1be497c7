/** Members find each other, and clients find the members, through SRV records. The name server is our own. */
import { deepEqual, equal } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { promisify } from 'node:util';
import { freePort } from '../../../bench/servers.js';
import { srvEndpoints } from '../../../dist/client/srv-endpoints.js';
import { NameServer } from '../../../dist/net/fixtures/name-server.js';
import { goProgram } from '../../harness/programs.js';
import { checkCluster, Member, refusals } from './member.js';

const run = promisify(execFile);
/** All members are on this machine, so their ports tell them apart. */
export const at = (port, priority = 0) => ({ name: 'localhost', port, priority, weight: 1 });

/** Starts a name server, and returns what makes programs of both kinds ask it. `records` may change later. */
export async function serve(records) {
  // Quorate finds the address of this name in the system's list of hosts, and Go asks for it.
  records.localhost = ['127.0.0.1'];
  const server = await NameServer.start(records);
  const hook = new URL('name-server-of-node.js', import.meta.url).href;
  return { server, env: { NAME_SERVER: server.address, NODE_OPTIONS: `--import=${hook}` } };
}

const pickPlaces = (count) =>
  Promise.all(Array.from({ length: count }, async () => ({ port: await freePort(), peerPort: await freePort() })));

/** Members of the given kinds find each other through a service of a domain. */
async function form(kinds, service, options) {
  const places = await pickPlaces(kinds.length);
  const { server, env } = await serve({ [service]: places.map(({ peerPort }) => at(peerPort)) });
  const starts = places.map((place, i) => ({
    ...{ ...options, ...place, peerHost: 'localhost' },
    name: `${options.name}${i}`,
    env: { ...env, ...options.env },
  }));
  const members = await Promise.all(kinds.map((kind, i) => Member.start(kind, starts[i])));
  await Promise.all(members.map((member) => member.ready()));
  await checkCluster(members);
  await server[Symbol.asyncDispose]();
  return { members, starts };
}

export async function plainRecords(work) {
  const kinds = ['etcd', 'quorate', 'quorate'];
  const { members, starts } = await form(kinds, '_etcd-server._tcp.plain.test', {
    ...{ work, name: 'plain' },
    flags: ['--discovery-srv=plain.test'],
  });
  // The name server has stopped. Members that have data do not need it.
  for (const [i, kind] of kinds.entries()) {
    await members[i].stop();
    members[i] = await Member.start(kind, starts[i]);
    await members[i].ready();
  }
  await checkCluster(members);
  for (const member of members) await member.stop();
}

/**
 * The certificates are valid for the domain only, and no authority is configured but the system's. That is how members
 * are protected from forged records.
 */
export async function secureRecords(work, certificates) {
  const own = certificates.issue('safe', { hosts: ['safe.test'] });
  const { members } = await form(['quorate', 'etcd', 'etcd'], '_etcd-server-ssl-blue._tcp.safe.test', {
    ...{ work, name: 'safe', schemes: ['http', 'https'] },
    flags: [
      ...['--discovery-srv=safe.test', '--discovery-srv-name=blue'],
      ...[`--peer-cert-file=${own}.crt`, `--peer-key-file=${own}.key`],
    ],
    env: { SSL_CERT_FILE: certificates.path('authority.crt') },
  });
  for (const member of members) await member.stop();
}

/**
 * Go names the system's server although it has asked ours, and its names from records end with the dot that stands for
 * the root.
 */
const comparable = (text) => text.replaceAll(/ on \S+:\d+:/g, ':').replaceAll('.:', ':');

/** What is in the domain. `port` is the member's. */
const mistakes = {
  'no records': () => ({}),
  'records of others only': () => ({ '_etcd-server._tcp.wrong.test': [at(1)] }),
  'records for members with certificates': (port) => ({ '_etcd-server-ssl._tcp.wrong.test': [at(port)] }),
  'records for hosts without addresses': () => ({
    '_etcd-server._tcp.wrong.test': [{ ...at(1), name: 'nowhere.test' }],
  }),
};

export async function wrongRecords(work) {
  for (const [i, [what, recordsOf]] of Object.entries(mistakes).entries()) {
    const [place] = await pickPlaces(1);
    const { server, env } = await serve(recordsOf(place.peerPort));
    const options = { work, ...place, env, name: 'wrong' };
    const found = await refusals(`wrong${i}`, () => ['--discovery-srv=wrong.test'], options);
    const [etcd, quorate] = [found.etcd, found.quorate].map(({ code, said }) => ({
      code,
      said: said.map(comparable),
    }));
    deepEqual(quorate, etcd, what);
    equal(etcd.code, 1, what);
    console.log(`  ${what}: ${etcd.said}`);
    await server[Symbol.asyncDispose]();
  }
}

/** Clients of both kinds find the same endpoints, with and without certificates. */
export async function clientRecords() {
  const { server, env } = await serve({
    '_etcd-client._tcp.shop.test': [at(3, 2), at(2, 1)],
    '_etcd-client-ssl._tcp.shop.test': [at(1)],
    '_etcd-client-ssl-blue._tcp.shop.test': [at(4)],
  });
  const dns = new Resolver();
  dns.setServers([server.address]);
  for (const suffix of ['', 'blue', 'green']) {
    const options = { env: { ...process.env, ...env } };
    const { stdout } = await run(goProgram('cluster/discovery'), ['endpoints', 'shop.test', suffix], options);
    const found = await srvEndpoints('shop.test', suffix, dns).then(
      (endpoints) => endpoints.map(({ url }) => url).join('\n'),
      ({ message }) => message,
    );
    equal(comparable(found), comparable(stdout.trim()));
  }
  await server[Symbol.asyncDispose]();
}
