// Proves: exchanges behave the same over HTTP/1.1 and HTTP/2: streaming both ways, ends from either side, and invalid
// requests.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { type ClientHttp2Session, connect } from 'node:http2';
import { connect as dial } from 'node:net';
import { after, before, test } from 'node:test';
import { bodiless, buffered, type Exchange, type Receiver, type Serve } from '../http/exchange.js';
import { nonGrpcHandler } from '../http/http2.js';
import { router } from '../http/router.js';
import { createGrpcServer } from '../wire/grpc/server.js';
import { Http1Server } from './http1/server.js';
import { Listener } from './listener.js';

const limits = { bodyBytesMax: 1000, headersTimeoutMs: 60_000, requestTimeoutMs: 60_000, idleMs: 60_000 };

/** Echoes each piece when it arrives. */
const echo: Serve = (exchange) => {
  exchange.begin(200, { 'Content-Type': 'x/y', Connection: 'keep-alive' });
  return {
    data: (bytes, start, end) => exchange.write(bytes.slice(start, end)),
    received: () => exchange.end(),
  };
};

/** Sends as much as the client reads, until it disconnects. */
class Endless implements Receiver {
  static readonly seen: Endless[] = [];
  bytes = 0;
  left = false;

  constructor(readonly exchange: Exchange) {
    Endless.seen.push(this);
    exchange.begin(200, {});
    this.drained();
  }

  drained(): void {
    while (this.exchange.writable) {
      this.exchange.write(new Uint8Array(10_000));
      this.bytes += 10_000;
    }
  }

  canceled(): void {
    this.left = true;
  }
}

const serve = router(
  new Map<string, Serve>([
    ['/echo', echo],
    ['/endless', (exchange) => new Endless(exchange)],
    ['/none', bodiless(({ body }, respond) => respond(plain(`${body.length}`)))],
    ['/below/', buffered(({ path, query, body }, respond) => respond(plain(`${path} ${query} ${body.length}`)))],
  ]),
);
const plain = (body: string) => ({ status: 200, headers: { 'Content-Type': 'text/plain' }, body });

const listener = new Listener();
listener.serve({
  grpc: createGrpcServer(new Map(), { plain: nonGrpcHandler(serve, limits) }),
  http1: new Http1Server(serve, limits),
});
let url = '';
let session: ClientHttp2Session;
before(async () => {
  const { port } = await listener.listen({ url: 'http://127.0.0.1:0' });
  url = `http://127.0.0.1:${port}`;
  session = connect(url);
});
after(async () => {
  session.destroy();
  await listener.close(0);
});

type Reply = { readonly status: number; readonly type: string | null; readonly body: string };
type Send = (method: string, path: string, body?: readonly Uint8Array[]) => Promise<Reply>;

const overHttp1: Send = async (method, path, body) => {
  const stream = body === undefined ? {} : { body: ReadableStream.from(body), duplex: 'half' as const };
  const response = await fetch(`${url}${path}`, { method, ...stream });
  return { status: response.status, type: response.headers.get('content-type'), body: await response.text() };
};

const overHttp2: Send = async (method, path, body = []) => {
  const stream = session.request({ ':method': method, ':path': path }, { endStream: body.length === 0 });
  const head = new Promise<Record<string, unknown>>((resolve) => stream.once('response', resolve));
  for (const piece of body) stream.write(piece);
  if (body.length > 0) stream.end();
  const { ':status': status, 'content-type': type } = await head;
  const pieces: Buffer[] = [];
  for await (const piece of stream) pieces.push(piece as Buffer);
  return { status: Number(status), type: String(type), body: Buffer.concat(pieces).toString() };
};

for (const [version, send] of [['1.1', overHttp1] as const, ['2', overHttp2] as const]) {
  test(`HTTP/${version}: a streamed body is echoed piece by piece`, async () => {
    const pieces = Array.from({ length: 20 }, (_, i) => Buffer.from(String.fromCharCode(65 + i).repeat(5000)));
    deepEqual(await send('POST', '/echo', pieces), { status: 200, type: 'x/y', body: pieces.join('') });
  });

  test(`HTTP/${version}: paths`, async () => {
    equal((await send('GET', '/below/a%20b/c?d=e')).body, '/below/a b/c d=e 0');
    equal((await send('GET', '/elsewhere')).status, 404);
    equal((await send('GET', '/below/%zz')).status, 400);
    deepEqual(await send('HEAD', '/below/x'), { status: 200, type: 'text/plain', body: '' });
  });

  test(`HTTP/${version}: the size limit applies only to handlers that need the whole body`, async () => {
    equal((await send('POST', '/below/x', [Buffer.alloc(1000)])).body, '/below/x  1000');
    equal((await send('POST', '/below/x', [Buffer.alloc(1001)])).status, 413);
    equal(
      (await send('POST', '/none', [Buffer.alloc(1000)])).body,
      '0',
      'a handler that ignores the body has no limit',
    );
  });
}

test('a handler waits for a slow client, and is told when it disconnects', async () => {
  const stream = session.request({ ':path': '/endless' });
  const socket = dial(Number(new URL(url).port), '127.0.0.1');
  socket.write('GET /endless HTTP/1.1\r\nHost: h\r\n\r\n');
  while (Endless.seen.length < 2) await new Promise(setImmediate);
  for (const { bytes, exchange } of Endless.seen) ok(bytes > 0 && !exchange.writable);
  const before = Endless.seen.map(({ bytes }) => bytes);
  stream.resume();
  socket.resume();
  while (Endless.seen.some(({ bytes }, i) => bytes === before[i])) await new Promise(setImmediate);
  stream.close();
  socket.destroy();
  while (Endless.seen.some(({ left }) => !left)) await new Promise(setImmediate);
  for (const { exchange } of Endless.seen) ok(exchange.ended);
});
