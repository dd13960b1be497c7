// Proves: at shutdown, an active link stays open and an idle one is closed.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { listen } from '../../net/fixtures/test-server.js';
import { Link } from './link.js';

/** Returns both ends of a connection. */
async function pair(): Promise<readonly [Socket, Socket]> {
  const server = createServer();
  const near = connect(await listen(server), '127.0.0.1');
  const [far] = await once(server, 'connection');
  return [near, far];
}

test('a link ends once nothing has passed for a while', async () => {
  const [client, front] = await pair();
  const [back, server] = await pair();
  let isClosed = false;
  const link = new Link(front, back, () => {
    isClosed = true;
  });
  for (const text of ['one', 'two', 'three']) {
    link.endIfIdle();
    server.write(text);
    equal(String(await once(client, 'data')), text);
  }
  link.endIfIdle();
  equal(front.destroyed, false);
  link.endIfIdle();
  await Promise.all([once(client, 'close'), once(server, 'close')]);
  equal(isClosed, true);
});
