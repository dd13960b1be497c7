/** `node tests/differential/discovery/run.js [NAME...]`: members of both kinds find each other, and fail for the same reasons. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../bench/servers.js';
import { registrantOf } from '../../../dist/cluster/discovery.js';
import { Certificates } from '../../harness/certificates.js';
import { goProgram } from '../../harness/programs.js';
import { clientRecords, plainRecords, secureRecords, wrongRecords } from './dns.js';
import { checkCluster, kinds, Member, refusals } from './member.js';
import { Service } from './service.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-discovery-'));
goProgram('cluster/discovery');
const certificates = new Certificates(work);
const attemptsMax = 20;
const failed = 'discovery failed to join cluster';
const ignored = 'discovery token is ignored since cluster already initialized; valid logs are found';

/** Members of the given kinds use a token of `service`. Others come too late. */
async function formCluster(service, label, memberKinds) {
  const flags = await service.token(memberKinds.length);
  const options = memberKinds.map((_, i) => ({ work, name: `${label}${i}`, flags }));
  const members = await Promise.all(memberKinds.map((kind, i) => Member.start(kind, options[i])));
  await Promise.all(members.map((member) => member.ready()));
  await checkCluster(members);

  const { etcd, quorate } = await refusals(`${label}-late`, () => flags, { work });
  deepEqual(quorate, etcd);
  deepEqual([etcd.code, etcd.said[0]], [1, `error: ${failed}: discovery: cluster is full`]);
  return members.map((member, i) => ({ member, kind: memberKinds[i], options: { ...options[i], ...member.ports } }));
}

/** A member that has data needs neither the token nor the service. */
async function restart({ member, kind, options }) {
  await member.stop();
  const again = await Member.start(kind, options);
  await again.says(ignored);
  await again.ready();
  return { member: again, kind, options };
}

/**
 * Without its data, a member must not vote again. Go lets it start, and raft then crashes it. The other members have a
 * second to tell it that it has been there before. On a busy machine that may not be enough, and it is asked again.
 */
async function refusalWithoutData(options, label) {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const member = await Member.start('quorate', { ...options, dir: `${label}${attempt}` });
    const hasStarted = await member.says('starting local member').then(
      () => true,
      () => false,
    );
    if (!hasStarted) return member.refusal();
    await member.stop();
  }
  throw new Error(`${label} has started ${attemptsMax} times`);
}

const bothWays = async (secured) => {
  for (const serviceKind of kinds) {
    const label = `${serviceKind}-${secured === undefined ? 'open' : 'secured'}`;
    const service = await Service.start(serviceKind, { work, name: label, certificates: secured });
    const cluster = await formCluster(service, `${label}-`, ['etcd', 'quorate', serviceKind]);
    const [, lost] = cluster;
    await lost.member.stop();
    const { said } = await refusalWithoutData(lost.options, `${label}-forgetful`);
    match(said.join(), /^fatal: discovery failed: member \w+ has already been bootstrapped$/);
    await service.stop();
    for (const [i, each] of cluster.entries()) cluster[i] = await restart(each);
    for (const { member } of cluster) await member.stop();
    console.log(`  through ${label}: ok`);
  }
};

/** A member's id comes from its URLs. It takes over an entry with the same id, whatever name that has. */
async function takePlace(service, kind) {
  const [name, peerPort] = [`heir-${kind}`, await freePort()];
  const { id, urls } = registrantOf('former', [`http://127.0.0.1:${peerPort}`], name);
  const flags = await service.register(name, { '_config/size': '1', [`members/${id}`]: urls });
  const heir = await Member.start(kind, { work, name, peerPort, flags });
  await heir.ready();
  await heir.stop();
}

/** Go reports a failed login only in the lines after the one that is left out here. */
const ends = ({ code, said }) => ({ code, said: said.filter((line) => !line.startsWith(`error: ${failed}`)) });

/** What is in the registry or in the flags, and how a member then ends. */
const mistakes = {
  'no size': [{}, [], 'discovery: size key not found'],
  'a size that is no number': [{ '_config/size': 'three' }, [], 'discovery: size key is bad'],
  'size 0': [{ '_config/size': '0' }, [], 'discovery: size key is bad'],
  'an invalid URL': [{ '_config/size': '2', 'members/1': 'x=y' }, [], 'discovery: invalid peer URL'],
  'a wrong password': [{}, ['--discovery-password=guess'], 'authentication failed, invalid user ID or password'],
  'a running cluster': [{}, ['--initial-cluster-state=existing'], 'discovery URL should not be set when joining'],
};

const scenarios = {
  'a token': () => bothWays(undefined),
  'a token, with certificates and users': () => bothWays(certificates),

  async mistakes() {
    const service = await Service.start('etcd', { work, name: 'mistaken', certificates });
    for (const [i, [what, [keys, more, why]]] of Object.entries(mistakes).entries()) {
      const flagsOf = async (kind) => [...(await service.register(`${kind}${i}`, keys)), ...more];
      const { etcd, quorate } = await refusals(`mistake${i}`, flagsOf, { work });
      deepEqual(ends(quorate), ends(etcd), what);
      ok(etcd.code === 1 && etcd.said.join().includes(why), `${what}: ${etcd.said}`);
    }
    for (const kind of kinds) await takePlace(service, kind);
    // Go founds a broken cluster and crashes.
    const taken = await service.register('names', { '_config/size': '2', 'members/1': 'same=http://127.0.0.1:1' });
    const second = await Member.start('quorate', { work, name: 'same', flags: taken });
    match((await second.refusal()).said[0], /: discovery: found duplicate name "same"$/);
    await service.stop();
  },

  async 'a service that is not there yet'() {
    const ports = { port: await freePort(), peerPort: await freePort() };
    const options = { work, name: 'late', ...ports };
    const first = await Service.start('quorate', options);
    const flags = await first.token(2);
    await first.stop();
    const members = await Promise.all(kinds.map((kind) => Member.start(kind, { work, name: `early-${kind}`, flags })));
    for (const member of members) equal((await member.says('retry connecting to discovery service')).backoff, '2s');
    const impatient = await Member.start('quorate', { work, name: 'impatient', flags });
    await impatient.says('retry connecting to discovery service');
    equal(await impatient.stop(), 'SIGTERM');
    const service = await Service.start('quorate', options);
    await Promise.all(members.map((member) => member.ready()));
    await checkCluster(members);
    for (const each of [...members, service]) await each.stop();
  },

  async 'a service that never answers'() {
    const silent = createServer().listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const endpoint = `--discovery-endpoints=127.0.0.1:${silent.address().port}`;
    const flags = [endpoint, '--discovery-token=any', '--discovery-request-timeout=300ms'];
    const members = await Promise.all(
      kinds.map((kind) => Member.start(kind, { work, name: `unheard-${kind}`, flags })),
    );
    for (const member of members) {
      equal((await member.says('retry connecting to discovery service')).backoff, '2s');
      await member.stop();
    }
    // A login is not tried again.
    const user = ['--discovery-user=root', '--discovery-password=secret', '--discovery-dial-timeout=300ms'];
    const { etcd, quorate } = await refusals('unheard-user', () => [...flags, ...user], { work });
    deepEqual(ends(quorate), ends(etcd));
    ok(etcd.code === 1, 'a login without an answer');
    silent.close();
  },

  'SRV records': () => plainRecords(work),
  'SRV records, with certificates for the domain': () => secureRecords(work, certificates),
  'wrong SRV records': () => wrongRecords(work),
  'SRV records for clients': () => clientRecords(work),
};

const wanted = process.argv.slice(2);
let passed = 0;
for (const [name, play] of Object.entries(scenarios)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const began = Date.now();
  await play();
  console.log(`ok ${name} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
  passed++;
}
rmSync(work, { recursive: true, force: true });
console.log(`discovery: ${passed} passed, 0 failed`);
process.exit(0);
