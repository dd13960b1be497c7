/** Members find each other through a token in the v2 API of etcd 3.4, together with its own members. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { defer } from '../../harness/scope.js';
import { kinds } from '../discovery/member.js';
import { startOld, startStore, waitForForwarding } from './old-cluster.js';

/** Creates the token's directory. `entries` are further keys in it. */
async function makeToken(store, name, size, entries = {}) {
  const url = `${store.url}/v2/keys/discovery/${name}`;
  for (const [key, value] of Object.entries({ '_config/size': size, ...entries }))
    equal((await fetch(`${url}/${key}`, { method: 'PUT', body: new URLSearchParams({ value }) })).ok, true);
  return url;
}

const peersOf = async ({ peerUrl }) =>
  (await (await fetch(`${peerUrl}/members`)).json()).flatMap(({ peerURLs }) => peerURLs).sort();

/** Counts the connections that pass through an HTTP proxy. */
async function startWebProxy(t) {
  const seen = [];
  const server = createServer(async (asked, response) => {
    seen.push(asked.url);
    const { method, headers } = asked;
    const body = method === 'GET' ? undefined : Buffer.concat(await asked.toArray());
    const answer = await fetch(asked.url, { method, body, headers: { 'content-type': headers['content-type'] ?? '' } });
    response.writeHead(answer.status, { 'X-Etcd-Index': answer.headers.get('x-etcd-index') ?? '' });
    response.end(await answer.text());
  });
  server.on('connect', (asked, client) => {
    const [host, port] = asked.url.split(':');
    const far = connect(port, host, () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    client.pipe(far).pipe(client);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  defer(t, () => server.close());
  return { seen, url: `http://127.0.0.1:${server.address().port}` };
}

export async function tokensByUrl(t) {
  const store = await startStore(t);
  const token = await makeToken(store, 'three', 3);
  const start = (kind, name, ...flags) => startOld(t, kind, { name, flags });
  const web = await startWebProxy(t);
  const ways = [[], [`--discovery-proxy=${web.url}`], []];
  const members = await Promise.all(ways.map((way, i) => start('quorate', `m${i}`, `--discovery=${token}`, ...way)));
  for (const member of members) await member.ready();
  const peers = members.map(({ peerUrl }) => peerUrl).sort();
  for (const member of members) deepEqual(await peersOf(member), peers);
  match(web.seen.join(), /\/v2\/keys\/discovery\/three\/_config\/size/);

  const fourth = await start('quorate', 'm3', `--discovery=${token}`);
  await waitForForwarding(fourth);
  equal((await fetch(`${fourth.url}/health`)).status, 200);
  equal(existsSync(join(fourth.dataDir, 'member')), false);
  await fourth.stop();
  await waitForForwarding(fourth.start());
  equal((await fetch(`${fourth.url}/version`)).status, 200);

  await refusals(store, start);
  for (const each of [...members, fourth, store]) await each.stop();
}

/** Both kinds fail for the same reasons. */
async function refusals(store, start) {
  const taken = 'http://127.0.0.1:1';
  const reasons = {
    full: [/discovery: cluster is full/, () => makeToken(store, 'full', 1, { 1: `a=${taken}` })],
    bad: [/discovery: size key is bad/, () => makeToken(store, 'bad', 'many')],
    twins: [/discovery: found duplicate name/, (name) => makeToken(store, name, 2, { 1: `${name}=${taken}` })],
    none: [/Key not found|size key not found/, () => `${store.url}/v2/keys/discovery/none`],
    page: [/discovery: bad discovery endpoint/, () => `${store.url}/page`],
  };
  const end = async (kind, what, [why, urlOf]) => {
    const name = `${what}-${kind}`;
    const member = await start(kind, name, `--discovery=${await urlOf(name)}`, '--discovery-fallback=exit');
    const code = await member.process.ended();
    const said = member.process
      .logLines()
      .map(({ error = '' }) => error)
      .join(' ');
    equal(code, 1, `${name}: ${said}`);
    match(said, why, name);
  };
  for (const kind of kinds) await Promise.all(Object.entries(reasons).map(([what, reason]) => end(kind, what, reason)));
  console.log(`  ${Object.keys(reasons).length} mistakes end alike`);
}
