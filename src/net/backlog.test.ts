// Proves: a busy port accepts many connections in one iteration of the event loop, and they work like any other.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { takeOver } from './accepted-socket.js';
import { addressOfUrl } from './address.js';
import { bind } from './bind.js';
import { ConnectionLimiter } from './connection-limiter.js';
import { limits, serve } from './fixtures/tls-files.js';
import { Http1Server } from './http1/server.js';
import { Listener } from './listener.js';

test('waiting connections are accepted in batches', { skip: process.platform !== 'linux' }, async (t) => {
  let count = 0;
  const { server, address } = await bind(addressOfUrl('http://127.0.0.1:0'), (accepted) => {
    count++;
    const socket = takeOver(accepted);
    socket.once('data', (name) => socket.end(`${name} at ${socket.remoteAddress}`));
  });
  t.after(() => server.close());
  const names = Array.from({ length: 40 }, (_, i) => `client ${i}`);
  const responses = names.map(async (name) => {
    const socket = connect(address.port, address.host);
    socket.write(name);
    return String(await once(socket, 'data'));
  });
  const batches: number[] = [];
  for (let before = 0; count < names.length; before = count) {
    await nextIteration();
    batches.push(count - before);
  }
  ok(Math.max(...batches) === 16, `accepted in each iteration: ${batches}`);
  deepEqual(
    await Promise.all(responses),
    names.map((name) => `${name} at 127.0.0.1`),
  );
});

test('at the limit of connections, each waiting one is read before the next can displace it', async (t) => {
  const listener = new Listener({
    connections: new ConnectionLimiter(
      () => 0,
      8,
      () => {},
    ),
  });
  t.after(() => listener.close(0));
  const { port } = await listener.listen({ url: 'http://127.0.0.1:0' });
  listener.serve({ http1: new Http1Server(serve, limits) });
  const responses = Array.from({ length: 60 }, () =>
    textOf(connect(port, '127.0.0.1').end('GET /livez HTTP/1.0\r\n\r\n')).catch(String),
  );
  equal((await Promise.all(responses)).filter((response) => response.includes(' 200 ')).length, 60);
});
