// Proves: a connection counts as closed by its peer only if the peer has closed or reset it.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { hasPeerClosed } from './http2-socket.js';

const ways: Record<string, (client: Socket, accepted: Socket) => void> = {
  'the peer closes': (client) => client.end(),
  'the peer resets': (client) => client.resetAndDestroy(),
  'this side closes': (_, accepted) => accepted.destroy(),
};

for (const [way, close] of Object.entries(ways))
  test(way, async (t) => {
    const server = createServer();
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1').resume();
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    for (const socket of [client, accepted.resume()]) socket.on('error', () => {});
    const closed = new Promise((resolve) => accepted.once('close', resolve));
    close(client, accepted);
    await closed;
    equal(hasPeerClosed(accepted), way.startsWith('the peer'));
  });
