// Proves: examining a held connection again and again does not lift the back pressure on its client.
import { deepEqual, ok } from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { HeldConnections } from './held-connections.js';

test('a client that never stops sending fills only a small buffer', async () => {
  const socket = new Duplex({ read: () => void setImmediate(() => socket.push(Buffer.alloc(65_536))) });
  const [held, served] = [new HeldConnections(), [] as number[]];
  held.add(socket as Socket, () => served.push(socket.readableLength));
  for (let i = 0; i < 100; i++) {
    held.releaseIf(() => false);
    await nextTurn();
  }
  deepEqual(served, []);
  held.release();
  socket.destroy();
  ok(served.length === 1 && Number(served[0]) <= 3 * 65_536, `${served} bytes`);
});
