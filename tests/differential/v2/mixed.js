/**
 * A Go etcd joins a cluster that uses the v2 API, and replays its log. It must pass over the requests that it does not
 * know. While it is there, v2 keys can be read but not written, because it does not keep them.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, startServer } from '../../../bench/servers.js';
import { ask } from './client.js';

const patienceMs = 300_000;
/** A busy machine must not cause an election, which would refuse a write. */
const calm = ['--heartbeat-interval=500', '--election-timeout=10000'];
const key = '/v2/keys/a';
const put = (value) => ({ method: 'PUT', path: key, form: `value=${value}` });

/** Calls `judge` with the name of each rule, and whether it holds. */
export async function joinGoMember(work, judge) {
  const places = [];
  for (const name of ['m1', 'm2', 'm3']) places.push({ name, port: await freePort(), peerPort: await freePort() });
  const urls = places.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`);
  const start = (kind, place, initialCluster, ...flags) =>
    startServer(kind, {
      ...place,
      initialCluster,
      dir: join(work, place.name),
      flags: [...calm, ...flags],
    });
  const [one, two, three] = places;
  const founders = urls.slice(0, 2).join();
  const own = ['--enable-v2', '--strict-reconfig-check=false'];
  const members = await Promise.all([one, two].map((place) => start('quorate', place, founders, ...own)));

  judge('a write before it joins', (await ask(one.port, put(1))).status === '201 Created');
  const peerURLs = [`http://127.0.0.1:${three.peerPort}`];
  const form = JSON.stringify({ peerURLs });
  const added = await ask(one.port, { method: 'POST', path: '/v2/members', form, type: 'application/json' });
  judge('it is added', added.status === '201 Created');
  members.push(await start('etcd', three, urls.join(), '--initial-cluster-state=existing'));

  await ask(one.port, { method: 'POST', path: '/v3/kv/put', form: '{"key":"YQ==","value":"YQ=="}' });
  const hashes = () => Promise.all(places.map(({ port }) => hashOf(port)));
  judge('all members have the same v3 keys', await comes(async () => new Set(await hashes()).size === 1));
  judge('v2 keys can be read', (await ask(two.port, { path: key })).body.includes('"value":"1"'));
  const refused = await ask(two.port, put(2));
  judge('v2 keys cannot be written', refused.body.includes('not all members keep the v2 store'));

  const { id } = JSON.parse(added.body);
  await ask(one.port, { method: 'DELETE', path: `/v2/members/${id}` });
  judge('a write after it has left', (await ask(two.port, put(3))).status === '200 OK');
  await Promise.all(members.map((member) => member.stop()));
}

async function hashOf(port) {
  const { body } = await ask(port, { method: 'POST', path: '/v3/maintenance/hashkv', form: '{}' });
  return JSON.parse(body).hash;
}

async function comes(holds) {
  for (const deadline = Date.now() + patienceMs; Date.now() < deadline; await sleep(50)) if (await holds()) return true;
  return false;
}
