// Proves: a request is canceled if its client closes the connection after waiting, but not if it half-closes at once.
import { deepEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { performance } from 'node:perf_hooks';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Serve } from '../../http/exchange.js';
import { Http1Server, http1Limits } from './server.js';

for (const [what, waitedMs, hasStarted, expected] of [
  ['gives up waiting has canceled its request', 500, false, ['by the client']],
  ['ends its side at once still waits', 1, false, []],
  ['ends its side during the response may still read it', 500, true, []],
] as const)
  test(`a client that ${what}`, async (t) => {
    let nowMs = performance.now();
    t.mock.method(performance, 'now', () => nowMs);
    const canceled: string[] = [];
    const serve: Serve = (exchange) => {
      if (hasStarted) exchange.begin(200, {});
      return { canceled: (byServer) => void canceled.push(byServer ? 'by the server' : 'by the client') };
    };
    const socket = new Duplex({ read() {}, write: (_chunk, _, done) => done() });
    const server = new Http1Server(serve, http1Limits(1000));
    t.after(() => {
      socket.destroy();
      server.close();
    });
    server.connect(socket);
    socket.push('POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx');
    await nextTurn();
    nowMs += waitedMs;
    socket.push(null);
    await once(socket, 'end');
    deepEqual(canceled, expected);
  });
