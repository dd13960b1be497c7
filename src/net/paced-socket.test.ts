// Proves: real sockets whose input waits for its turn lose and reorder nothing, and a crowd's requests and handshakes
// are spread over turns, even if it has connected long before.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { buffered } from '../http/exchange.js';
import { setUp } from '../server/fixtures/echo-service.js';
import { createGrpcServer } from '../wire/grpc/server.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { Account, TransitBudget } from '../wire/transit/budget.js';
import { listenerWith, ofServer, open, trusting } from './fixtures/tls-files.js';
import { Http1Server, http1Limits } from './http1/server.js';
import { Turn } from './turn.js';

const hashOf = (bytes: Uint8Array) => createHash('sha1').update(bytes).digest('hex');

/** Each look at the clock takes half a millisecond, so that a turn has time for a few chunks on any machine. */
function slowClock(t: TestContext, stepMs = 0.5): void {
  let nowMs = performance.now();
  performance.now = () => (nowMs += stepMs);
  t.after(() => Reflect.deleteProperty(performance, 'now'));
}

async function start(t: TestContext, scheme: 'http' | 'https', count: number, turn = new Turn()) {
  const listener = listenerWith({ turn, handshakeTimeoutMs: 1e6 });
  const served = { total: 0 };
  const hash = buffered(({ body }, respond) => {
    served.total++;
    respond({ status: 200, headers: {}, body: `<${hashOf(body)}>` });
  });
  const limits = { ...http1Limits(1 << 20), headersTimeoutMs: 1e6, halfCloseMs: undefined };
  listener.serve({ grpc: setUp().server, http1: new Http1Server(hash, limits, turn, new TransitBudget()) });
  const port = Number(new URL(await open(listener, scheme, scheme === 'https' ? ofServer : undefined)).port);
  const sockets = Array.from({ length: count }, () => connect({ port, host: '127.0.0.1', allowHalfOpen: true }));
  while (listener.connections < count) await new Promise(setImmediate);
  for (let turns = 0; turns < count; turns++) await new Promise(setImmediate);
  slowClock(t);
  return { sockets, served, listener };
}

/** Returns the most that `count` has grown in one iteration of the event loop before `done` settles. */
async function largestStep(count: () => number, done: Promise<unknown>): Promise<number> {
  let [isDone, largest] = [false, 0];
  const end = () => (isDone = true);
  done.then(end, end);
  for (let before = count(); !isDone; before = count()) {
    await new Promise(setImmediate);
    largest = Math.max(largest, count() - before);
  }
  await done;
  return largest;
}

/** Sends the requests at once, closes its side, and compares the responses. */
async function upload(socket: Socket, sizes: readonly number[]): Promise<void> {
  const bodies = sizes.map((size) => randomBytes(size));
  const headOf = ({ length }: Buffer) => Buffer.from(`POST / HTTP/1.1\r\nHost: h\r\nContent-Length: ${length}\r\n\r\n`);
  socket.end(Buffer.concat(bodies.flatMap((body) => [headOf(body), body])));
  const received = (await socket.toArray()).join('');
  deepEqual(received.match(/(?<=<)\w+(?=>)/g), bodies.map(hashOf));
}

const secure = (socket: Socket) => connectTls({ ...trusting, socket, servername: 'localhost' });
/** Includes a request that fills a small read exactly. */
const sizesOf = (i: number) => [[10], [4046], [5000], [20_000], [150_000]][i % 5] as number[];

for (const scheme of ['http', 'https'] as const)
  test(`the uploads of a crowd over ${scheme} arrive intact, a few in each turn`, async (t) => {
    const { sockets, served } = await start(t, scheme, 100);
    const clients = scheme === 'http' ? sockets : sockets.map(secure);
    if (scheme === 'https') await Promise.all(clients.map((client) => once(client, 'secureConnect')));
    const uploads = Promise.all(clients.map((client, i) => upload(client, sizesOf(i))));
    const mostAtOnce = await largestStep(() => served.total, uploads);
    equal(served.total, 100);
    ok(mostAtOnce <= 40, `${mostAtOnce} requests in one turn`);
  });

/** Connects over TLS to a server whose one method streams 8 MiB. */
async function startStreaming(t: TestContext) {
  const listener = listenerWith();
  const partBytes = 16_384;
  let sentBytes = 0;
  const drained = (call: Call) => {
    for (; call.writable && sentBytes < 8 << 20; sentBytes += partBytes) call.send(new Uint8Array(partBytes));
    if (sentBytes === 8 << 20) call.end();
  };
  const methods = new Map<string, Method>([['/a/b', { kind: 'serverStream', message: drained, drained }]]);
  // Like a member with many connections, it writes little at a time.
  const transit = new TransitBudget(() => 256 << 20);
  for (let count = 0; count < 500; count++) new Account(transit);
  listener.serve({ grpc: createGrpcServer(methods, { transit }) });
  const session = connectHttp2(await open(listener, 'https', ofServer), {
    ...trusting,
    settings: { initialWindowSize: 1 << 30 },
  });
  t.after(() => session.destroy());
  await once(session, 'connect');
  session.setLocalWindowSize(1 << 30);
  const call = (path: string) =>
    session
      .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
      .on('error', () => {})
      .end(new Uint8Array(5))
      .resume();
  return { call, sentBytes: () => sentBytes };
}

test('a fast reader over TLS does not keep the thread until it has a large response', async (t) => {
  const { call, sentBytes } = await startStreaming(t);
  slowClock(t);
  const mostAtOnce = await largestStep(sentBytes, once(call('/a/b'), 'end'));
  ok(sentBytes() === 8 << 20 && mostAtOnce < 512 << 10, `${mostAtOnce} bytes in one turn`);
});

test('on a busy server, a response over TLS goes on although its client is sent a frame in every turn', async (t) => {
  const { call, sentBytes } = await startStreaming(t);
  slowClock(t, 6);
  call('/a/b');
  const turns = 200;
  for (let turn = 0; turn < turns; turn++) {
    call('/no/such');
    await new Promise(setImmediate);
  }
  ok(sentBytes() > turns * 4096, `${sentBytes()} bytes in ${turns} turns`);
});

test('a crowd of HTTPS readers gets its large responses a few pieces in each turn', async (t) => {
  const [readers, bodyBytes, pieceBytes] = [60, 300_000, 8192];
  const turn = new Turn();
  const listener = listenerWith({ turn, handshakeTimeoutMs: 1e6 });
  const large = buffered((_, respond) => respond({ status: 200, headers: {}, body: 'x'.repeat(bodyBytes) }));
  const transit = new TransitBudget(() => 1 << 30);
  for (let count = 0; count < 2048; count++) new Account(transit);
  const limits = { ...http1Limits(1 << 20), headersTimeoutMs: 1e6 };
  listener.serve({ grpc: setUp().server, http1: new Http1Server(large, limits, turn, transit) });
  const port = Number(new URL(await open(listener, 'https', ofServer)).port);
  const clients = Array.from({ length: readers }, () => secure(connect({ port, host: '127.0.0.1' })));
  await Promise.all(clients.map((client) => once(client, 'secureConnect')));
  slowClock(t, 2);
  const responses = clients.map(async (client) => {
    client.write('GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n');
    equal((await client.toArray()).join('').split('\r\n\r\n')[1]?.length, bodyBytes);
  });
  const readBytes = () => clients.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
  const mostAtOnce = await largestStep(readBytes, Promise.all(responses));
  ok(mostAtOnce < (readers / 2) * pieceBytes, `${mostAtOnce} bytes in one turn`);
});

test('a handshake that has started ends without waiting for the starts of a crowd', async (t) => {
  const { sockets, listener } = await start(t, 'https', 200);
  const clients = sockets.map((socket) => connectTls({ ...trusting, socket, servername: 'localhost' }));
  let [answered, underWayMax] = [0, 0];
  for (const client of clients) client.on('error', () => {}).once('secureConnect', () => answered++);
  while (listener.unfinishedHandshakes > 0) {
    await new Promise(setImmediate);
    underWayMax = Math.max(underWayMax, answered - (sockets.length - listener.unfinishedHandshakes));
  }
  ok(underWayMax <= 60, `${underWayMax} answered handshakes were waiting to end`);
});

test("a crowd of handshakes on the peer port does not hold up a client's small request", async (t) => {
  const turn = new Turn();
  const peers = listenerWith({ turn, isPriority: true, handshakeTimeoutMs: 1e6 });
  peers.serve({ grpc: setUp().server });
  const port = Number(new URL(await open(peers, 'https', ofServer)).port);
  const crowd = Array.from({ length: 100 }, () => connect({ port, host: '127.0.0.1' }));
  while (peers.connections < crowd.length) await new Promise(setImmediate);
  const { sockets, served } = await start(t, 'http', 1, turn);
  slowClock(t, 6);
  for (const socket of crowd) secure(socket).on('error', () => {});
  while (peers.unfinishedHandshakes === crowd.length) await new Promise(setImmediate);
  for (const socket of sockets) socket.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n');
  while (served.total === 0) await new Promise(setImmediate);
  ok(peers.unfinishedHandshakes > crowd.length / 2, `${peers.unfinishedHandshakes} handshakes were left`);
});
