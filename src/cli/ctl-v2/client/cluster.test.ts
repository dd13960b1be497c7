// Proves: a request reaches another member if one fails, unless it must not be repeated, and the error names what happened
// at each.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { Cluster, type SendOptions } from './cluster.js';
import { ClusterUnavailable, NoResponse } from './errors.js';

const servers: Server[] = [];
after(() => {
  for (const server of servers) server.close().closeAllConnections();
});

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const access = { dialing: new SecureDialing({}, silentLogger), domain: undefined, login: 'ada:secret' };
const send = (endpoints: readonly string[], limits: SendOptions = {}, timeoutMs = 0) =>
  new Cluster(endpoints, access, timeoutMs).send({ method: 'GET', path: '/v2/keys/a' }, limits);

const good = await serve(({ headers, url }, response) => {
  response.setHeader('X-Etcd-Index', '7').end(`${headers.authorization} ${url}`);
});
const leaderless = await serve((_, response) => response.writeHead(503).end());
const unresponsive = await serve(() => {});
const closedPort = 'http://127.0.0.1:1';

test('the next member', async () => {
  const reply = { status: 200, index: '7', body: 'Basic YWRhOnNlY3JldA== /v2/keys/a' };
  // The order is random.
  for (let i = 0; i < 10; i++) deepEqual(await send([leaderless, closedPort, good]), reply);
});

test('a redirection', async () => {
  const moved = await serve((_, response) => response.writeHead(307, { Location: `${good}/moved` }).end());
  equal((await send([moved])).body, 'Basic YWRhOnNlY3JldA== /moved');
  const circle = await serve((_, response) => response.writeHead(307, { Location: '/' }).end());
  await rejects(send([circle], { noRetry: true }), new NoResponse('client: too many redirects', false));
});

test('no member at all', async () => {
  const text = 'dial tcp 127.0.0.1:1: connect: connection refused';
  const unavailable = 'client: etcd cluster is unavailable or misconfigured';
  await rejects(send([closedPort]), (cause: ClusterUnavailable) => {
    equal(cause.message, `${unavailable}; error #0: ${text}\n`);
    equal(cause.details, `error #0: ${text}\n\n`);
    return cause instanceof ClusterUnavailable;
  });
  await rejects(send([closedPort], { noRetry: true }), new NoResponse(text, true));
  const noLeader = new NoResponse(`client: etcd member ${leaderless} has no leader`, false);
  await rejects(send([leaderless], { noRetry: true }), noLeader);
});

test('time limits', async () => {
  const late = new NoResponse(`client: endpoint ${unresponsive} exceeded header timeout`, false);
  await rejects(send([unresponsive], { noRetry: true }, 1), late);
  const aborted = new NoResponse('context deadline exceeded', true);
  await rejects(send([unresponsive], { signal: AbortSignal.timeout(1) }), aborted);
});
