// Proves: a stop does not wait for clients that keep a connection open without an answer to come: WebSockets, watches
// over HTTP, and requests that never end. Each of them is told.
import { match } from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';
import { startMember } from './embed.js';

/**
 * Shutdown disconnects all clients after five seconds. This clock never gets that far, so shutdown cannot rely on it.
 */
const clockMsMax = 4000;

const webSocket = (path: string) =>
  `GET ${path} HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';
const post = (path: string, length: number, body: string) =>
  `POST ${path} HTTP/1.1\r\nHost: h\r\nContent-Length: ${length}\r\n\r\n${body}`;

const watch = '{"create_request":{"key":"YQ=="}}';

/** What each client sends, and the end of what it gets. */
const clients: readonly (readonly [string, RegExp])[] = [
  [webSocket('/v3/watch'), /server stopped.*\x88/s],
  [webSocket('/v3/kv/put'), /\x88.{3}$/s],
  [post('/v3/watch', watch.length, watch), /"created":true.*server stopped.*\r\n0\r\n\r\n$/s],
  [post('/v3/kv/put', 100, '{"key":'), /^HTTP\/1.1 408 /],
  ['GET /v2/keys/a?wait=true HTTP/1.1\r\nHost: h\r\n\r\n', /^HTTP\/1.1 200 .*chunked\r\n\r\n$/s],
];

async function open(clientUrl: string, request: string): Promise<{ socket: Socket; received: () => string }> {
  const { hostname, port } = new URL(clientUrl);
  const socket = connect(Number(port), hostname);
  let text = '';
  socket.setEncoding('latin1').on('data', (chunk: string) => {
    text += chunk;
  });
  await once(socket, 'connect');
  socket.write(request);
  return { socket, received: () => text };
}

test('open connections do not delay a stop', { timeout: 600_000 }, async (t) => {
  const member = await startMember({ member: { servesV2: true } });
  const opened = await Promise.all(clients.map(([request]) => open(member.clientUrl, request)));
  const session = connectHttp2(member.clientUrl);
  const waiting = session.request({ ':path': '/v2/keys/a?wait=true' }).resume();
  await once(waiting, 'response');
  const cutOff = new Promise((resolve) => waiting.on('close', resolve).on('error', () => {}));
  // A request on a later connection is answered after the others have arrived.
  await (await fetch(`${member.clientUrl}/health`)).text();
  const now = performance.now.bind(performance);
  const endMs = now() + clockMsMax;
  t.mock.method(performance, 'now', () => Math.min(now(), endMs));
  await member.close();
  await cutOff;
  for (const [i, { socket, received }] of opened.entries()) {
    if (!socket.closed) await once(socket, 'close');
    match(received(), (clients[i] as (typeof clients)[number])[1]);
  }
});
