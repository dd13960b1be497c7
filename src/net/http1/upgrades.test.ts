// Proves: an endpoint that switches protocols gets what the client sends from then on. Offers of other protocols are
// ignored. A request that takes too long to arrive is ended, but not one that may last.
import { equal, match } from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { buffered, type Serve } from '../../http/exchange.js';
import { Http1Server } from './server.js';

const limits = { bodyBytesMax: 100, headersTimeoutMs: 60_000, requestTimeoutMs: 20, idleMs: 60_000 };

/** A connection in memory. `until` resolves to everything received, as soon as it matches. */
function connect(serve: Serve) {
  let received = '';
  let wake = () => {};
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      received += chunk.toString();
      wake();
      done();
    },
  });
  new Http1Server(serve, limits).connect(socket);
  const until = async (pattern: RegExp) => {
    // The server's own timers do not keep the process running.
    const awake = setInterval(() => {}, 1000);
    while (!pattern.test(received))
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    clearInterval(awake);
    return received;
  };
  return { socket, until };
}

const echo: Serve = (exchange) => {
  exchange.begin(101, { Upgrade: 'websocket', Connection: 'Upgrade' });
  return {
    isLongLived: true,
    data: (bytes, start, end) => exchange.write(utf8(`<${text(bytes.slice(start, end))}>`)),
  };
};

test('everything after the switch belongs to the endpoint', async () => {
  const { socket, until } = connect(echo);
  socket.push('GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nearly');
  match(await until(/<early>$/), /^HTTP\/1\.1 101 Switching Protocols\r\nUpgrade: websocket\r\n/);
  socket.push('late');
  await until(/<late>$/);
  socket.destroy();
});

test('offers of HTTP/2 are ignored, as Java makes them', async () => {
  const serve = buffered(({ method, body }, respond) =>
    respond({ status: 200, headers: {}, body: `${method} ${text(body)}` }),
  );
  const { socket, until } = connect(serve);
  const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAE\r\n';
  for (const word of ['one', 'two']) {
    socket.push(`POST / HTTP/1.1\r\nHost: h\r\n${offer}Content-Length: 3\r\n\r\n${word}`);
    match(await until(new RegExp(`POST ${word}$`)), /^HTTP\/1\.1 200 OK\r\n/);
  }
  socket.destroy();
});

test('a slow request is ended', async () => {
  const { socket, until } = connect(buffered(() => {}));
  socket.push('POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\na');
  match(await until(/Request Timeout/), /^HTTP\/1\.1 408 /);
  socket.destroy();
});

test('the endpoint of a slow request is told once, so that it frees what it has received', async () => {
  let calls = 0;
  const { socket, until } = connect(() => ({ canceled: () => void calls++ }));
  socket.push('POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\na');
  await until(/Request Timeout/);
  equal(calls, 1);
  await new Promise((resolve) => socket.destroy().once('close', resolve));
  equal(calls, 1);
});

test('a request that may last is not', async () => {
  const serve: Serve = (exchange) => ({ isLongLived: true, received: () => exchange.end(utf8('done')) });
  const lasting = connect(serve);
  lasting.socket.push('POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n');
  // By the time this one is ended, the lasting one is older than the limit.
  const slow = connect(buffered(() => {}));
  slow.socket.push('POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\na');
  await slow.until(/Request Timeout/);
  lasting.socket.push('0\r\n\r\n');
  const received = await lasting.until(/done/);
  equal(received.includes('408'), false);
  for (const { socket } of [lasting, slow]) socket.destroy();
});
