// Proves: with users, only members get stored keys and values from the peer port's requests, and members of 0.8.0 and of
// etcd are still served.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { LeaseInternalRequestSchema } from '../../../dist/gen/leasepb/lease_pb.js';
import { startCluster } from '../../harness/cluster.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { waitFor } from '../../harness/wait.js';

const ctl = ({ url }, line) =>
  outputOf(commandOf('etcdctl', `--endpoints=${url}`, '--user=root:pw', '--command-timeout=60s', ...line.split(' ')));

/** Stores a key on a lease, and returns the lease's ID in hex. */
async function fill(member) {
  const [, lease] = (await ctl(member, 'lease grant 3600')).split(' ');
  await ctl(member, `put --lease=${lease} hidden-key hidden-value`);
  return lease;
}

async function enableAuth(member) {
  for (const line of ['user add root:pw', 'auth enable']) await ctl(member, line);
}

/** Whether a caller who is no member gets the value, and the lease's key. Only the leader knows the latter. */
async function leaksAt({ peerUrl }, lease) {
  const headers = { 'X-Etcd-Cluster-ID': (await fetch(`${peerUrl}/members`)).headers.get('x-etcd-cluster-id') };
  const post = async (path, body) => (await fetch(peerUrl + path, { method: 'POST', headers, body })).text();
  const request = create(LeaseInternalRequestSchema, {
    LeaseTimeToLiveRequest: { ID: BigInt(`0x${lease}`), keys: true },
  });
  return [
    (await post('/quorate/revisions', '{"from":{"main":0,"sub":0},"to":{"main":99,"sub":0}}')).includes('hidden-value'),
    (await post('/leases/internal', toBinary(LeaseInternalRequestSchema, request))).includes('hidden-key'),
  ];
}

async function checkMembersAreServed({ members }, lease) {
  for (const member of members) ok((await ctl(member, `lease timetolive --keys ${lease}`)).includes('hidden-key'));
}

for (const api of ['v3', 'v2'])
  test(`${api} users close the routes that return data`, async (t) => {
    const cluster = await startCluster(t, { flags: ['--enable-v2', '--bcrypt-cost=4'] });
    const leader = await cluster.leader();
    const lease = await fill(leader);
    deepEqual(await leaksAt(leader, lease), [true, true]);
    const put = async (path, body) => (await fetch(`${leader.url}/v2/auth/${path}`, { method: 'PUT', body })).ok;
    if (api === 'v3') await enableAuth(leader);
    else {
      await waitFor('a v2 write', () => put('users/root', '{"user":"root","password":"pw"}'));
      ok(await put('enable'));
    }
    await checkMembersAreServed(cluster, lease);
    for (const member of cluster.members) {
      await ctl(member, 'get hidden-key');
      deepEqual(await leaksAt(member, lease), [false, false]);
      for (const path of ['/members', '/version', '/quorate/repair'])
        equal((await fetch(member.peerUrl + path)).status, 200);
    }
  });

for (const older of ['quorate-0a690a24', 'etcd'])
  test(`they stay open while ${older} is a member, and close with its upgrade`, async (t) => {
    const cluster = await startCluster(t, { programs: ['quorate', older], flags: ['--bcrypt-cost=4'] });
    const [current, old] = cluster.members;
    const lease = await fill(current);
    await enableAuth(current);
    const named = await fetch(`${current.peerUrl}/quorate/member/usage`, {
      headers: { 'X-Quorate-User': 'name=root' },
    });
    equal(named.status, 403, 'a name needs a proof even while an older member responds');
    const lead = async () => {
      const { memberId } = await current.connect({ auth: { user: 'root', password: 'pw' } }).maintenance.status();
      await ctl(await cluster.leader(), `move-leader ${memberId.toString(16)}`);
    };
    await lead();
    await checkMembersAreServed(cluster, lease);
    deepEqual(await leaksAt(current, lease), [true, true]);

    await old.stop();
    await Object.assign(old, { program: 'quorate' }).restart();
    await checkMembersAreServed(cluster, lease);
    for (const member of cluster.members) deepEqual(await leaksAt(member, lease), [false, false]);
  });

test('members of both releases repair their values from each other during an upgrade', async (t) => {
  const programs = ['quorate-0a690a24', 'quorate', 'quorate'];
  const { members } = await startCluster(t, { programs, flags: ['--bcrypt-cost=4'] });
  const value = randomBytes(10_000).toString('hex');
  await ctl(members[1], `put key ${value}`);
  await enableAuth(members[1]);
  const repair = async (member) => {
    await ctl(member, 'get key');
    await member.stop();
    const folder = join(member.dataDir, 'member', 'snap', 'values');
    const path = join(
      folder,
      readdirSync(folder).find((name) => name.endsWith('.values')),
    );
    const bytes = readFileSync(path);
    bytes[5000] ^= 1;
    writeFileSync(path, bytes);
    member.start();
    await waitFor('the value', async () => (await ctl(member, 'get key').catch(() => '')).includes(value));
    // Otherwise it has fetched the whole database, because its peers denied it the revisions.
    match(member.process.stderr, /the damaged blocks are rewritten/);
  };
  await repair(members[0]);
  await repair(members[1]);
  await members[0].stop();
  await Object.assign(members[0], { program: 'quorate' }).restart();
  await repair(members[2]);
});
