// Proves: `quoratectl clients` lists and closes the clients of the JSON gateway and of v2, also on a separate HTTP port.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { createCluster } from '../../harness/cluster.js';
import { freePort } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer } from '../../harness/scope.js';

/** Sends requests over one connection. Each resolves when its response begins. */
function httpClient(t, url, program) {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  defer(t, () => agent.destroy());
  return async (method, path, body = '', headers = {}) => {
    const sent = request(url + path, { method, agent, headers: { 'User-Agent': program, ...headers } });
    return (await once(sent.end(body), 'response'))[0];
  };
}

async function start(t, hasHttpPort) {
  const httpUrl = `http://127.0.0.1:${await freePort()}`;
  const flags = ['--enable-v2', '--bcrypt-cost=4', ...(hasHttpPort ? [`--listen-client-http-urls=${httpUrl}`] : [])];
  const cluster = await createCluster(t, { programs: ['quorate'], flags });
  await cluster.boot();
  const endpoints = `--endpoints=${[...cluster.urls, ...(hasHttpPort ? [httpUrl] : [])]}`;
  const ctl = (line) => outputOf(commandOf('quoratectl', endpoints, ...line.split(' ')));
  const list = async (login = '') => {
    const [{ connections }] = JSON.parse(await ctl(`${login}clients -w json`)).members;
    return Object.fromEntries(connections.map((each) => [each.agent, each]));
  };
  return { url: hasHttpPort ? httpUrl : cluster.urls[0], grpcUrl: cluster.urls[0], ctl, list };
}

const summaryOf = ({ kind, user, streams, watches, leases, methods }) =>
  `${kind} user=${user} streams=${streams} watches=${watches} leases=${leases} ${methods.map(({ name }) => name).sort()}`;

for (const hasHttpPort of [false, true])
  test(`HTTP clients are listed and closed ${hasHttpPort ? 'on a port of their own' : 'beside gRPC'}`, async (t) => {
    const { url, grpcUrl, ctl, list } = await start(t, hasHttpPort);
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await outputOf(commandOf('quoratectl', `--endpoints=${grpcUrl}`, ...line.split(' ')));
    const [writer, watcher, scraper] = ['writer/1', 'watcher/1', 'scraper/1'].map((name) => httpClient(t, url, name));
    const login = await text(await writer('POST', '/v3/auth/authenticate', '{"name":"root","password":"secret"}'));
    const asRoot = { Authorization: JSON.parse(login).token };
    await text(await writer('POST', '/v3/lease/grant', '{"TTL":600}', asRoot));
    const events = await watcher('POST', '/v3/watch', '{"create_request":{"key":"YQ=="}}', asRoot);
    await text(await scraper('GET', '/version'));

    const rows = await list('--user=root:secret ');
    deepEqual(
      ['writer/1', 'watcher/1', 'scraper/1'].map((name) => summaryOf(rows[name])),
      [
        'json user=root streams=0 watches=0 leases=1 Authenticate,LeaseGrant',
        'json user=root streams=1 watches=1 leases=0 Watch',
        'other user= streams=0 watches=0 leases=0 ',
      ],
    );
    match(await ctl('--user=root:secret clients'), / root +json \(writer\/1\) /);

    for (const name of ['writer/1', 'watcher/1']) await ctl(`--user=root:secret clients close ${rows[name].address}`);
    match(await text(events), /"created":true.*\n.*"error"/);
    const left = await list('--user=root:secret ');
    deepEqual([left['writer/1'], left['watcher/1'], left['scraper/1'].isClosing], [undefined, undefined, false]);
  });

test("v2's clients are listed, but only to its root", async (t) => {
  const { url, list } = await start(t, false);
  const [admin, writer, watcher] = ['admin/1', 'writer/1', 'watcher/1'].map((name) => httpClient(t, url, name));
  await text(
    await admin('PUT', '/v2/auth/users/root', '{"user":"root","password":"secret"}', {
      'Content-Type': 'application/json',
    }),
  );
  equal((await admin('PUT', '/v2/auth/enable')).resume().statusCode, 200);
  const asRoot = { Authorization: `Basic ${btoa('root:secret')}` };
  await text(await writer('PUT', '/v2/keys/a?value=1', '', asRoot));
  (await watcher('GET', '/v2/keys/b?wait=true', '', asRoot)).on('error', () => {});
  await rejects(list(), /needs the name and password of a v2 user/);
  const rows = await list('--user=root:secret ');
  deepEqual(
    ['writer/1', 'watcher/1'].map((name) => summaryOf(rows[name])),
    ['v2 user= streams=0 watches=0 leases=0 PUT', 'v2 user= streams=0 watches=1 leases=0 Watch'],
  );
});
