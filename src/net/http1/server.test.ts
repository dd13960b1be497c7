// Proves: HTTP/1.1 requests are served one after the other, however they arrive. Clients that end their side early still
// get their response, and the limits hold.
import { deepEqual, equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { performance } from 'node:perf_hooks';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { buffered, type Serve } from '../../http/exchange.js';
import type { HttpRequest } from '../../http/message.js';
import { type Http1Limits, Http1Server } from './server.js';

const limits: Http1Limits = { bodyBytesMax: 100, headersTimeoutMs: 60_000, requestTimeoutMs: 60_000, idleMs: 60_000 };

const silent = buffered(() => {});

/**
 * Sends `pieces` on one connection, each in a turn of its own; `undefined` ends the client's side. Resolves to everything
 * received until the server ends its side.
 */
function exchange(server: Http1Server | Serve, ...pieces: readonly (string | undefined)[]): Promise<string> {
  return new Promise((resolve) => {
    const received: Buffer[] = [];
    const socket = new Duplex({
      read() {},
      write(chunk: Buffer, _, done) {
        received.push(chunk);
        done();
      },
    });
    const close = () => resolve(Buffer.concat(received).toString());
    socket.on('finish', close);
    socket.on('close', close);
    (server instanceof Http1Server ? server : new Http1Server(server, limits)).connect(socket);
    const send = (at: number) => {
      if (at === pieces.length) return;
      socket.push(pieces[at] ?? null);
      setImmediate(send, at + 1);
    };
    send(0);
  });
}

test('a last response is sent even if its turn ends seconds late', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const serve = buffered((_, respond) =>
    queueMicrotask(() => {
      respond({ status: 200, headers: {}, body: 'ok' });
      const lateMs = performance.now() + 5000;
      t.mock.method(performance, 'now', () => lateMs);
      t.mock.timers.tick(550);
    }),
  );
  match(await exchange(serve, 'GET /livez HTTP/1.0\r\n\r\n'), /ok$/);
});

test('a request and its response', async () => {
  const seen: HttpRequest[] = [];
  const serve = buffered((request, respond) => {
    seen.push(request);
    respond({ status: 200, headers: { 'Content-Type': 'x/y' }, body: 'hé' });
  });
  const response = await exchange(
    serve,
    'POST /a%20b?c=d HTTP/1.1\r\nHost: h:1\r\nX-Y: z\r\nContent-Length: 3\r\nConnection: close\r\n\r\nabc',
  );
  match(response, /^HTTP\/1\.1 200 OK\r\nContent-Type: x\/y\r\nContent-Length: 3\r\n/);
  const [request] = seen;
  const { method, path, query, host, body } = request as HttpRequest;
  deepEqual([method, path, query, host, text(body)], ['POST', '/a b', 'c=d', 'h:1', 'abc']);
  equal(request?.headers['x-y'], 'z');
});

test('a body over the limit is refused, and the connection ends', async () => {
  const body = 'x'.repeat(200);
  const response = await exchange(silent, `POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 200\r\n\r\n${body}`);
  match(response, /^HTTP\/1\.1 413 /);
});

test('an invalid path and a missing Host header are refused', async () => {
  match(await exchange(silent, 'GET /%zz HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n'), /^HTTP\/1\.1 400 /);
  match(await exchange(silent, 'GET / HTTP/1.1\r\nConnection: close\r\n\r\n'), /^HTTP\/1\.1 400 /);
});

/** Answers with the path and the length of the body, in a later turn. */
const later = buffered(({ path, body }, respond) => {
  setImmediate(() => respond({ status: 200, headers: {}, body: `${path} ${body.length};` }));
});
const bodies = (response: string) => response.match(/\/\w* \d+;/g);

test('requests that arrive together are answered in order', async () => {
  const request = (path: string, body = '') =>
    `POST ${path} HTTP/1.1\r\nHost: h\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const last = 'GET /d HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n';
  const all = `${request('/a', 'x')}${request('/b')}\r\n${request('/c', 'xyz')}${last}`;
  deepEqual(bodies(await exchange(later, all)), ['/a 1;', '/b 0;', '/c 3;', '/d 0;']);
  // The same, byte by byte.
  deepEqual(bodies(await exchange(later, ...all)), ['/a 1;', '/b 0;', '/c 3;', '/d 0;']);
});

test('the next request does not begin within the call that answers the last', async () => {
  const steps: string[] = [];
  const serve = buffered(({ path }, respond) => {
    steps.push(`begin ${path}`);
    const reply = () => {
      respond({ status: 200, headers: {}, body: path });
      steps.push(`end ${path}`);
    };
    if (path === '/a') queueMicrotask(reply);
    else reply();
  });
  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: h\r\n\r\n`;
  match(await exchange(serve, '', get('/a') + get('/b') + get('/c'), undefined), /\/a.*\/b.*\/c$/s);
  deepEqual(steps, ['begin /a', 'end /a', 'begin /b', 'end /b', 'begin /c', 'end /c']);
});

test('a request that waits for the end of the turn is served, although its client ends its side meanwhile', async () => {
  const paths: string[] = [];
  let respondToFirst = () => {};
  const serve = buffered(({ path }, respond) => {
    const reply = () => respond({ status: 200, headers: {}, body: '' });
    if (paths.push(path) === 1) respondToFirst = reply;
    else reply();
  });
  const socket = new Duplex({ read() {}, write: (_chunk, _, done) => done() });
  new Http1Server(serve, limits).connect(socket);
  socket.push('GET /a HTTP/1.1\r\nHost: h\r\n\r\nGET /b HTTP/1.1\r\nHost: h\r\n\r\n');
  while (paths.length === 0) await new Promise(setImmediate);
  respondToFirst();
  socket.push(null);
  await once(socket, 'finish');
  deepEqual(paths, ['/a', '/b']);
});

test('a control character in the target is refused, in the first request and in later ones', async () => {
  const serve = buffered((_, respond) => respond({ status: 200, headers: {}, body: '' }));
  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: h\r\n\r\n`;
  for (const char of '\0\t\r\x1f\x7f')
    for (const before of ['', get('/a')])
      match(await exchange(serve, before + get(`/a${char}b`), undefined), /\r\n\r\n400 Bad Request$/);
});

test('requests wait while their client reads no responses, also if it has ended its side', async () => {
  let served = 0;
  const serve = buffered((_, respond) => respond({ status: 200, headers: {}, body: String(++served).padEnd(200_000) }));
  let read = () => {};
  const reading = new Promise<void>((resolve) => {
    read = resolve;
  });
  const socket = new Duplex({ read() {}, write: (_chunk, _, done) => void reading.then(() => done()) });
  new Http1Server(serve, limits).connect(socket);
  socket.push('GET / HTTP/1.1\r\nHost: h\r\n\r\n'.repeat(50));
  socket.push(null);
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
  equal(served, 1);
  read();
  await once(socket, 'finish');
  equal(served, 50);
});

test('a client that ends its side after its request gets the response', async () => {
  const response = await exchange(later, 'POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx', undefined);
  match(response, /^HTTP\/1\.1 200 OK\r\n.*\/a 1;$/s);
});

test('a body that is cut short reaches an endpoint that can answer it', async () => {
  const serve: Serve = (exchange) => ({
    bodyFailed: (reason) => exchange.respond({ status: 400, headers: {}, body: reason }),
  });
  const response = await exchange(serve, 'POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nx', undefined);
  match(response, /^HTTP\/1\.1 400 .*Connection: close\r\n.*unexpected EOF$/s);
  // Other endpoints are told that the client has left.
  const seen: string[] = [];
  equal(
    await exchange(
      () => ({ canceled: () => void seen.push('gone') }),
      'POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nx',
      undefined,
    ),
    '',
  );
  deepEqual(seen, ['gone']);
});

test('the rest of a refused request is skipped', async () => {
  const serve: Serve = (exchange) => {
    exchange.respond({ status: 403, headers: {}, body: exchange.head.path });
    return {};
  };
  const first = 'POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 6\r\n\r\n';
  const response = await exchange(serve, first, 'GET /x', 'GET /b HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n');
  equal(response.match(/ 403 /g)?.length, 2);
  match(response, /\/b$/);
});

test('a client that asks first is told to go on', async () => {
  const head = 'POST /a HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nConnection: close\r\nContent-Length: 1\r\n\r\n';
  match(await exchange(later, head, 'x'), /^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 200 OK\r\n.*\/a 1;$/s);
});

test('a response in parts has chunks, or ends with the connection', async () => {
  const serve: Serve = (exchange) => ({
    received() {
      exchange.begin(200, {});
      exchange.write(utf8('one'));
      exchange.end(utf8('two'));
    },
  });
  match(
    await exchange(serve, 'GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n'),
    /Transfer-Encoding: chunked\r\n.*\r\n\r\n3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n$/s,
  );
  match(await exchange(serve, 'GET / HTTP/1.0\r\n\r\n'), /Connection: close\r\n\r\nonetwo$/);
  match(await exchange(serve, 'HEAD / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n'), /\r\n\r\n$/);
});

test('a head that is too long is refused', async () => {
  const response = await exchange(silent, `GET / HTTP/1.1\r\nHost: h\r\nX: ${'x'.repeat(70_000)}`);
  match(response, /^HTTP\/1\.1 431 Request Header Fields Too Large\r\n/);
});

test('a request that has arrived has no time limit, also while the server stops', async (t) => {
  const now = performance.now.bind(performance);
  let passedMs = 0;
  t.mock.method(performance, 'now', () => now() + passedMs);
  const slow: Serve = buffered(({ body }, respond) => {
    const startedMs = server.nowMs;
    server.close();
    passedMs = 3_600_000;
    const reply = () => {
      if (server.nowMs < startedMs + passedMs) setImmediate(reply);
      else respond({ status: 200, headers: {}, body });
    };
    reply();
  });
  const server = new Http1Server(slow, limits);
  match(await exchange(server, 'POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\n\r\nbody'), / 200 OK\r\n.*body$/s);
});

test('a client may read the last response as slowly as it likes', async (t) => {
  const now = performance.now.bind(performance);
  let passedMs = 0;
  t.mock.method(performance, 'now', () => now() + passedMs);
  const server = new Http1Server(
    buffered((_, respond) => respond({ status: 200, headers: {}, body: '' })),
    { ...limits, requestTimeoutMs: 10 },
  );
  const socket = new Duplex({ read() {}, write() {} });
  server.connect(socket);
  socket.push('GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n');
  while (socket.writableLength === 0) await new Promise(setImmediate);
  const startedMs = server.nowMs;
  passedMs = 3_600_000;
  while (server.nowMs < startedMs + passedMs) await new Promise(setImmediate);
  equal(socket.destroyed, false);
});

test('a header value cannot add another header', async () => {
  const serve = buffered((_, respond) => respond({ status: 200, headers: { A: 'b\r\nC: d' }, body: '' }));
  match(await exchange(serve, 'GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n'), /\r\nA: b C: d\r\n/);
});

test('a connection does not hang after a request that ended while it was paused', async () => {
  for (const [length, pausesFirst, wanted] of [
    [1, true, 'reads on'],
    [2, true, 'closes'],
    [2, false, 'reads on'],
  ] as const) {
    const serve: Serve = (exchange) => ({
      data() {
        if (pausesFirst) exchange.pause();
        queueMicrotask(() => {
          exchange.respond({ status: 503, headers: {}, body: '' });
          if (!pausesFirst) exchange.pause();
        });
      },
    });
    const socket = new Duplex({ read() {}, write: (_chunk, _, done) => done() });
    new Http1Server(serve, limits).connect(socket);
    socket.push(`POST / HTTP/1.1\r\nHost: h\r\nContent-Length: ${length}\r\n\r\nx`);
    for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate);
    equal(socket.writableEnded ? 'closes' : socket.isPaused() ? 'hangs' : 'reads on', wanted);
  }
});
