// Proves: plain and secure URLs of one listener serve the same, each connection knows its security and its client's
// name, and a failed handshake is logged and does not affect other clients.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { equalBytes, text, utf8 } from '../../base/bytes.js';
import { UnaryClient } from '../../client/unary.js';
import { nonGrpcHandler } from '../../http/http2.js';
import { createGrpcServer } from '../../wire/grpc/server.js';
import type { Method } from '../../wire/grpc/service.js';
import { frameType, preface } from '../../wire/http2/protocol.js';
import { ConnectionLimiter } from '../connection-limiter.js';
import {
  certified,
  facts,
  get,
  issued,
  limits,
  listenerWith,
  logged,
  ofServer,
  open,
  rejection,
  serve,
  stranger,
  testCa,
  trusting,
  validity,
} from '../fixtures/tls-files.js';
import { Http1Server } from '../http1/server.js';
import { Handshakes } from './handshakes.js';
import { rawSocketOf } from './tls-alert.js';

const alice = certified(issued('alice'));
const forger = certified(stranger.issue({ commonName: 'alice', ...validity }));

/** Calls and requests are answered with what the server knows of their connection. */
const whoAmI: Method = {
  kind: 'unary',
  message: (call) => call.reply(utf8(facts('call', call.peer, call.commonName))),
};
/** Long enough for any machine: it only ends a test that is stuck. */
const timeoutMs = 120_000;
/** Answers with as many copies of the first byte as the request has bytes. */
const repeat: Method = {
  kind: 'unary',
  message: (call, bytes, start, end) => call.reply(new Uint8Array(end - start).fill(bytes[start] ?? 0)),
};
const methods = new Map([
  ['/test/WhoAmI', whoAmI],
  ['/test/Repeat', repeat],
]);
const serving = () => ({
  grpc: createGrpcServer(methods, { plain: nonGrpcHandler(serve, limits) }),
  http1: new Http1Server(serve, limits),
});

async function call(url: string, tls?: ConnectionOptions): Promise<string> {
  using client = await UnaryClient.dial(url, tls);
  return text(await client.call('/test/WhoAmI', utf8('')));
}

async function getOverHttp2(url: string, tls: ConnectionOptions): Promise<string> {
  const session = connectHttp2(url, tls);
  const response = (await session.request({ ':path': '/' }).toArray()).join('');
  session.destroy();
  return response;
}

/** Sends `bytes`, and returns the negotiated protocol and the first bytes of the answer. */
async function say(url: string, bytes: string | Uint8Array, protocols?: string[]): Promise<string> {
  const agreed = protocols === undefined ? {} : { ALPNProtocols: protocols };
  const socket = connectTls({ ...trusting, ...agreed, host: '127.0.0.1', port: Number(new URL(url).port) });
  socket.write(bytes);
  const [heard] = await once(socket, 'data');
  socket.destroy();
  return `${socket.alpnProtocol} ${heard.toString('latin1')}`;
}

async function dial(url: string): Promise<Socket> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
}

test('one listener serves plain and secure URLs', async () => {
  const listener = listenerWith();
  const [plain, secure] = [await open(listener, 'http'), await open(listener, 'https', ofServer)];
  listener.serve(serving());
  equal(await call(plain), 'call 127.0.0.1:port nobody');
  equal(await call(secure, trusting), 'call 127.0.0.1:port nobody');
  equal(await get(plain), '1.1 false 127.0.0.1:port nobody');
  equal(await get(secure, trusting), '1.1 true 127.0.0.1:port nobody');
  while (listener.connections > 0) await new Promise(setImmediate);
});

test('a plain and a secure URL can have the same address', async () => {
  const listener = listenerWith();
  const plain = await open(listener, 'http');
  const secure = plain.replace('http:', 'https:');
  await listener.listen({ url: secure, tls: ofServer });
  listener.serve(serving());
  equal(await call(plain), 'call 127.0.0.1:port nobody');
  equal(await call(secure, trusting), 'call 127.0.0.1:port nobody');
  equal(await get(plain), '1.1 false 127.0.0.1:port nobody');
  equal(await get(secure, trusting), '1.1 true 127.0.0.1:port nobody');
  await rejects(listener.listen({ url: plain }), /address already in use$/);
});

test('a secure URL needs a certificate, and a plain one ignores it', async () => {
  const listener = listenerWith();
  await rejects(open(listener, 'https'), {
    message: 'cannot listen on TLS for 127.0.0.1:0: KeyFile and CertFile are not presented',
  });
  const url = await open(listener, 'http', ofServer);
  deepEqual(logged.shift(), [
    'scheme is http or unix while key and cert files are present; ignoring key and cert files',
    { 'client-url': 'http://127.0.0.1:0' },
  ]);
  listener.serve(serving());
  equal(await get(url), '1.1 false 127.0.0.1:port nobody');
});

test('answers arrive unchanged, although all connections share the memory that they are written in', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  const clients: UnaryClient[] = [];
  for (let i = 0; i < 8; i++) clients.push(await UnaryClient.dial(url, trusting));
  const sizes = [1, 3_000, 70_000, 300_000];
  const calls = Array.from({ length: 400 }, async (_, i) => {
    const request = new Uint8Array(sizes[i % sizes.length] ?? 0).fill(i & 0xff);
    const response = await clients[i % clients.length]?.call('/test/Repeat', request, timeoutMs);
    ok(response !== undefined && equalBytes(response, request), `answer ${i}`);
  });
  await Promise.all(calls);
  for (const client of clients) client[Symbol.dispose]();
});

test('ALPN chooses the protocol, and without it the first bytes do', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  const requestText = 'GET / HTTP/1.1\r\nHost: h\r\n\r\n';
  match(await say(url, requestText, ['http/1.1']), /^http\/1\.1 HTTP\/1\.1 200 OK/);
  match(await say(url, requestText), /^false HTTP\/1\.1 200 OK/);
  const settings = String.fromCharCode(frameType.settings);
  for (const [protocols, chosen] of [
    [['http/1.1', 'h2'], 'h2'],
    [undefined, 'false'],
  ] as const) {
    const heard = await say(url, preface, protocols && [...protocols]);
    equal(heard.slice(0, chosen.length + 1), `${chosen} `);
    equal(heard[chosen.length + 4], settings);
  }
  await rejects(say(url, requestText, ['spdy']), /no application protocol/);
  equal(await rejection(), 'tls: client requested unsupported application protocols');
});

test('a server of one protocol negotiates no other', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve({ http1: new Http1Server(serve, limits) });
  match(await say(url, 'GET / HTTP/1.1\r\nHost: h\r\n\r\n', ['h2', 'http/1.1']), /^http\/1\.1 HTTP\/1\.1 200 OK/);
});

test('a client refuses a server with an untrusted certificate or another name', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  await rejects(call(url), /self-signed certificate in certificate chain|unable to verify/);
  equal(await rejection(), 'EOF');
  await rejects(call(url, { ca: stranger.cert }), /certificate/);
  equal(await rejection(), 'EOF');
  await rejects(call(url, { ...trusting, servername: 'elsewhere' }), /does not match certificate/);
  equal(await rejection(), 'EOF');
  equal(await call(url, { ...trusting, servername: 'localhost' }), 'call 127.0.0.1:port nobody');
});

test('a verified certificate names its client, and clients without one are rejected', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', { ...ofServer, ca: testCa.cert, requestCert: true });
  listener.serve(serving());
  equal(await call(url, alice), 'call 127.0.0.1:port alice');
  equal(await get(url, alice), '1.1 true 127.0.0.1:port alice');
  equal(await getOverHttp2(url, alice), 'true 127.0.0.1:port alice');
  await rejects(call(url, trusting));
  equal(await rejection(), "tls: client didn't provide a certificate");
  await rejects(call(url, forger));
  equal(await rejection(), 'tls: failed to verify certificate: x509: certificate signed by unknown authority');
});

test('stalled handshakes delay no other client, and time out', async () => {
  const [longTimeouts, hasty] = [listenerWith(), listenerWith({ handshakeTimeoutMs: 30 })];
  const [url, other] = [await open(longTimeouts, 'https', ofServer), await open(hasty, 'https', ofServer)];
  for (const listener of [longTimeouts, hasty]) listener.serve(serving());
  const [silent, slow] = [await dial(url), await dial(url)];
  slow.write(Uint8Array.of(0x16, 3, 1));
  equal(await call(url, trusting), 'call 127.0.0.1:port nobody');
  ok(!silent.closed && !slow.closed);
  await once(await dial(other), 'close');
  equal(await rejection(), 'TLS handshake timeout');
  while (hasty.connections > 0) await new Promise(setImmediate);
});

test('the handshakes of a crowd are spread over several turns', async (t) => {
  const crowd = 200;
  const sockets: Socket[] = [];
  const door = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  await once(door, 'listening');
  const { port } = door.address() as AddressInfo;
  const clients = Array.from({ length: crowd }, () =>
    connectTls({ ...trusting, host: '127.0.0.1', port, ALPNProtocols: ['h2'] }),
  );
  const secured = Promise.all(clients.map((client) => once(client, 'secureConnect')));
  while (sockets.length < crowd) await new Promise(setImmediate);
  let started = 0;
  const events = { secured() {}, failed() {}, unreadable() {} };
  const protocols = () => {
    started++;
    return ['h2'];
  };
  const options = { timeoutMs: 60_000, checksAddresses: false };
  const handshakes = new Handshakes(ofServer, options, { ...events, protocols });
  for (const socket of sockets) handshakes.begin(socket);
  await new Promise(setImmediate);
  ok(started < crowd, 'some wait for the next turn');
  await secured;
  equal(started, crowd);
  t.after(() => door.close());
  for (const client of clients) client.destroy();
});

test('a large upload is read in pieces of 16 KiB, so that Node keeps no larger buffer', async (t) => {
  const secured = Promise.withResolvers<Socket>();
  const events = { secured: secured.resolve, failed() {}, unreadable() {}, protocols: () => [] };
  const handshakes = new Handshakes(ofServer, { timeoutMs, checksAddresses: false }, events);
  const door = createServer((socket) => handshakes.begin(socket)).listen(0, '127.0.0.1');
  await once(door, 'listening');
  t.after(() => door.close());
  const socket = connect((door.address() as AddressInfo).port, '127.0.0.1');
  await once(door, 'connection');
  await new Promise(setImmediate);
  connectTls({ ...trusting, socket, host: '127.0.0.1' }).end(new Uint8Array(1 << 20));
  const server = await secured.promise;
  const raw = rawSocketOf(server);
  const readAt = [raw.bytesRead];
  let bytes = 0;
  server.on('data', ({ length }) => {
    bytes += length;
    readAt.push(raw.bytesRead);
  });
  await once(server, 'end');
  equal(bytes, 1 << 20);
  // A record has 16 KiB, so it can take two reads and a short one to complete it.
  const stepMax = Math.max(...readAt.map((at, i) => at - (readAt[i - 1] ?? at)));
  ok(stepMax < 40 << 10, `${stepMax} bytes were read for one record`);
});

test('a connection counts before its handshake, and is closed in favour of one that speaks', async () => {
  const listener = listenerWith({
    connections: new ConnectionLimiter(
      () => 1,
      0,
      () => {},
    ),
  });
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  const silent = await dial(url);
  const closed = once(silent, 'close');
  equal(await call(url, trusting), 'call 127.0.0.1:port nobody');
  await closed;
  equal(await rejection(), 'EOF');
});

test('plain text on a secure port is not answered', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  await rejects(get(url.replace('https', 'http')), /socket hang up|ECONNRESET/);
  equal(await rejection(), 'tls: first record does not look like a TLS handshake');
});

test('secure connections that arrive before serve is called are answered later', async () => {
  const listener = listenerWith({ handshakeTimeoutMs: 60_000 });
  const url = await open(listener, 'https', ofServer);
  const [called, fetched] = [call(url, trusting), get(url, trusting)];
  while (listener.connections < 2) await new Promise(setImmediate);
  listener.serve(serving());
  equal(await called, 'call 127.0.0.1:port nobody');
  equal(await fetched, '1.1 true 127.0.0.1:port nobody');
});

test('a closing listener ends handshakes immediately, without logging them', async () => {
  const listener = listenerWith();
  const url = await open(listener, 'https', ofServer);
  listener.serve(serving());
  const silent = await dial(url);
  while (listener.connections < 1) await new Promise(setImmediate);
  await Promise.all([once(silent, 'close'), listener.close(60_000)]);
  deepEqual(logged, []);
});
