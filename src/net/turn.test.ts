// Proves: a turn takes several waiting connections, and still ends while more arrive.
import { ok } from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Listener } from './listener.js';
import { Turn } from './turn.js';

test('waiting connections do not need a turn each', { skip: process.platform !== 'linux' }, async () => {
  const turn = new Turn();
  const listener = new Listener({ turn });
  const address = await listener.listen({ url: 'http://127.0.0.1:0' });
  let turns = 0;
  turn.onEnd(() => turns++);
  const sockets = Array.from({ length: 45 }, () => connect(Number(address.port), '127.0.0.1').on('error', () => {}));
  for (; listener.connections < sockets.length; await setImmediate()) if (listener.connections > 0) turn.begin();
  for (const socket of sockets) socket.destroy();
  await listener.close(0);
  ok(turns >= 4 && turns < 20, `${turns} turns`);
});
