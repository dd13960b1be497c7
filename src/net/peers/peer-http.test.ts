// Proves: a POST that the peer may have seen is never sent twice, because a forwarded proposal would be applied twice.
import { deepEqual, equal } from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import { SecureDialing } from '../tls/secure-dialing.js';
import { type HttpResult, PeerHttp } from './peer-http.js';
import { peerAddress } from './peer-url.js';

/**
 * A server that answers the first request of a connection, reads the second one completely, and resets the connection.
 */
async function forgetful(t: TestContext) {
  const taken: string[] = [];
  const met = new WeakSet<object>();
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (piece) => {
      body += piece;
    });
    request.on('end', () => {
      taken.push(`${request.method} ${body}`);
      if (met.has(request.socket)) request.socket.resetAndDestroy();
      else response.end('first');
      met.add(request.socket);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const http = new PeerHttp(new SecureDialing({}, silentLogger));
  const address = peerAddress(`http://127.0.0.1:${port}`);
  const send = (method: 'GET' | 'POST', body?: string) =>
    new Promise<HttpResult>((resolve) => {
      const options = { method, path: '/', headers: {}, body: body === undefined ? undefined : utf8(body) };
      http.request(address, { ...options, timeoutMs: 60_000 }, resolve);
    });
  t.after(() => {
    http.close();
    server.close();
    server.closeAllConnections();
  });
  return { taken, send };
}

test('a post whose connection ends without an answer is not sent again', async (t) => {
  const { taken, send } = await forgetful(t);
  equal((await send('POST', 'one')).ok, true);
  equal((await send('POST', 'two')).ok, false);
  deepEqual(taken, ['POST one', 'POST two']);
});

test('a GET is retried, because the kept connection may have been closing', async (t) => {
  const { taken, send } = await forgetful(t);
  equal((await send('GET')).ok, true);
  equal((await send('GET')).ok, true);
  deepEqual(taken, ['GET ', 'GET ', 'GET ']);
});

test('an answer may be as long as the keys of a large lease', async (t) => {
  const keys = Buffer.alloc(5_000_000);
  const server = createServer((_, response) => response.end(keys));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const http = new PeerHttp(new SecureDialing({}, silentLogger));
  t.after(() => {
    http.close();
    server.close();
  });
  const address = peerAddress(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const options = { method: 'POST', path: '/', headers: {}, body: undefined, timeoutMs: 0 } as const;
  const result = await new Promise<HttpResult>((resolve) => http.request(address, options, resolve));
  equal(result.ok && result.body.length, keys.length);
});
