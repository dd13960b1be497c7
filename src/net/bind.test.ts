// Proves: accepted connections are probed as etcd's are, so that an idle one outlasts a short network outage.
import { deepEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { test } from 'node:test';
import { addressOfUrl } from './address.js';
import { bind } from './bind.js';

test('the keepalive probes of an accepted connection', async (t) => {
  const { mock } = t.mock.method(Socket.prototype, 'setKeepAlive');
  const { server, address } = await bind(addressOfUrl('http://127.0.0.1:0'), (socket) => socket.end());
  t.after(() => server.close());
  connect(address.port, address.host).resume();
  const [accepted] = await once(server, 'connection');
  deepEqual(mock.calls.findLast((call) => call.this === accepted)?.arguments, [true, 30_000, 15_000, 9]);
});
