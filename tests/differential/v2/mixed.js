/**
 * A Go etcd joins a cluster that uses the v2 API, and replays its log. It must pass over the requests that it does not
 * know. While it is there, v2 keys can be read but not written, because it does not keep them.
 */

import { createCluster, startCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { ask } from './client.js';

/** A busy machine must not cause an election, which would refuse a write. */
const calm = ['--heartbeat-interval=500', '--election-timeout=10000'];
const key = '/v2/keys/a';
const put = (value) => ({ method: 'PUT', path: key, form: `value=${value}` });

/** Calls `judge` with the name of each rule, and whether it holds. */
export async function joinGoMember(judge) {
  const flags = [...calm, '--enable-v2', '--strict-reconfig-check=false'];
  const [one, two] = (await startCluster(processScope, { programs: ['quorate', 'quorate'], flags })).members;
  const joining = [...calm, '--initial-cluster-state=existing'];
  const three = await Member.create(processScope, { program: 'etcd', name: 'm3', flags: joining });
  three.initialCluster += `,${one.initialCluster}`;
  const members = [one, two, three];

  judge('a write before it joins', (await ask(one.port, put(1))).status === '201 Created');
  const form = JSON.stringify({ peerURLs: [three.peerUrl] });
  const added = await ask(one.port, { method: 'POST', path: '/v2/members', form, type: 'application/json' });
  judge('it is added', added.status === '201 Created');
  await three.start().ready();

  await ask(one.port, { method: 'POST', path: '/v3/kv/put', form: '{"key":"YQ==","value":"YQ=="}' });
  const hashes = () => Promise.all(members.map(({ port }) => hashOf(port)));
  await waitFor('all members to have the same v3 keys', async () => new Set(await hashes()).size === 1);
  // Its marker is revoked within a heartbeat or two of its first connection.
  const leases = async () => (await ask(three.port, { method: 'POST', path: '/v3/lease/leases', form: '{}' })).body;
  await waitFor(
    'only the leases of the store and two members',
    async () => JSON.parse(await leases()).leases?.length === 3,
  );
  judge('v2 keys can be read', (await ask(two.port, { path: key })).body.includes('"value":"1"'));
  const refused = await ask(two.port, put(2));
  judge('v2 keys cannot be written', refused.body.includes('not all members keep the v2 store'));

  const { id } = JSON.parse(added.body);
  await ask(one.port, { method: 'DELETE', path: `/v2/members/${id}` });
  judge('a write after it has left', (await ask(two.port, put(3))).status === '200 OK');
  await Promise.all(members.map((member) => member.stop()));
}

/** The third founder is late, and turns out to be etcd. */
export async function startGoFounderLate(judge) {
  const cluster = await createCluster(processScope, { programs: ['quorate', 'quorate', 'etcd'] });
  const [one, two, three] = cluster.members;
  const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of cluster.members) member.initialCluster = initialCluster;
  for (const member of [one, two]) member.flags = [...member.flags, '--enable-v2', '--allow-absent-members'];
  await Promise.all([one, two].map((member) => member.start().ready()));
  const write = async () => (await ask(one.port, put(1))).body;
  await waitFor('a v2 write while a founder is missing', async () => (await write()).includes('"action":"set"'));
  await three.start().ready();
  await waitFor('a refusal beside etcd', async () => (await write()).includes('not all members keep the v2 store'));
  await three.stop();
  judge('v2 keys cannot be written while it is down', (await write()).includes('not all members keep the v2 store'));
  await cluster.stop();
}

async function hashOf(port) {
  const { body } = await ask(port, { method: 'POST', path: '/v3/maintenance/hashkv', form: '{}' });
  return JSON.parse(body).hash;
}
