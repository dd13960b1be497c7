// Proves: `member list` and `cluster-health` tell members that work from those that do not. The members here are served by a
// plain HTTP server, because a real cluster in this state may elect another leader at any time.
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run as runCtl } from '../quoratectl-v2.js';

const unreachable = 'http://127.0.0.1:1';
let url = '';

const changes: string[] = [];

const server = createServer(({ url: path = '', method }, response) => {
  if (method !== 'GET') {
    changes.push(`${method} ${path}`);
    return void response.writeHead(204).end();
  }
  const member = (id: string, ...clientURLs: string[]) => ({
    id,
    name: clientURLs.length === 0 ? '' : `name-${id}`,
    peerURLs: [`http://${id}:2380`],
    clientURLs,
  });
  const members = [member('a', url), member('b', unreachable, `${url}/ill`), member('c', unreachable), member('d')];
  const responses: Readonly<Record<string, unknown>> = {
    '/v2/members': { members },
    '/v2/members/leader': members[0],
    '/health': { health: 'true' },
    '/ill/health': { health: false },
  };
  response.end(JSON.stringify(responses[path]));
});

before(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

after(() => void server.close());

const run = (...argv: string[]) =>
  outcomeOf((output) =>
    runCtl([`--endpoints=${url}`, '--no-sync', '--timeout=5m', '--total-timeout=5m', ...argv], output),
  );

test('members', async () => {
  deepEqual((await run('member', 'list')).out.split('\n'), [
    `a: name=name-a peerURLs=http://a:2380 clientURLs=${url} isLeader=true`,
    `b: name=name-b peerURLs=http://b:2380 clientURLs=${unreachable},${url}/ill isLeader=false`,
    `c: name=name-c peerURLs=http://c:2380 clientURLs=${unreachable} isLeader=false`,
    'd[unstarted]: peerURLs=http://d:2380',
    '',
  ]);
});

test('their health', async () => {
  const { code, out } = await run('cluster-health');
  equal(code, 5);
  const dialError = `Get "${unreachable}/health": dial tcp 127.0.0.1:1: connect: connection refused`;
  deepEqual(out.split('\n'), [
    `member a is healthy: got healthy result from ${url}`,
    `failed to check the health of member b on ${unreachable}: ${dialError}`,
    `member b is unhealthy: got unhealthy result from ${url}/ill`,
    `failed to check the health of member c on ${unreachable}: ${dialError}`,
    `member c is unreachable: [${unreachable}] are all unreachable`,
    'member d is unreachable: no available published client urls',
    'cluster is degraded',
    '',
  ]);
});

test('a name stands for its member, unless it is empty', async () => {
  equal((await run('member', 'remove', 'name-b')).out, 'Removed member b from cluster\n');
  equal((await run('member', 'update', 'name-c', 'http://c:1')).code, 0);
  equal((await run('member', 'remove', '')).code, 1);
  deepEqual(changes, ['DELETE /v2/members/b', 'PUT /v2/members/c']);
});
