// Proves: a held connection is examined in full, however its input was split, and its client keeps its back pressure.
import { deepEqual, equal } from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { HeldConnections } from './held-connections.js';

const idleSocket = () => new Duplex({ read() {} }) as Socket;

test('a connection is no longer read once it has sent enough, even if its first chunk was small', () => {
  const [held, socket] = [new HeldConnections(), idleSocket()];
  held.add(socket, () => {});
  socket.push('POST / HTTP/1.1\r\n');
  let looks = 0;
  for (let i = 0; i < 100; i++) {
    held.releaseIf(() => ++looks === 0);
    socket.push(Buffer.alloc(10_000));
  }
  equal(looks, 3);
});

test('a request that arrives in pieces is seen as one', () => {
  const [held, socket, seen] = [new HeldConnections(), idleSocket(), [] as string[]];
  held.add(socket, () => {});
  for (const piece of ['GET /', 'ui/ ']) {
    socket.push(piece);
    held.releaseIf((received) => seen.push(String(received)) === 0);
  }
  deepEqual(seen, ['GET /', 'GET /ui/ ']);
});

test('an old connection is closed if a call follows its preface in another piece', async (t) => {
  const [held, calling, silent, served] = [new HeldConnections(), idleSocket(), idleSocket(), [] as Socket[]];
  for (const socket of [calling, silent]) {
    held.add(socket, () => served.push(socket));
    socket.push('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  }
  calling.push(Buffer.of(0, 0, 0, 1, 4, 0, 0, 0, 1));
  const laterMs = performance.now() + 60_000;
  t.mock.method(performance, 'now', () => laterMs);
  held.release();
  while (held.size > 0) await nextTurn();
  deepEqual([calling.destroyed, served], [true, [silent]]);
});
