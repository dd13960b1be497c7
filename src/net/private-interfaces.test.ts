// Proves: on a Node that lacks a private interface that we use, connections work without it or the listener does not
// start, and no certificate is accepted unchecked.
import { equal, match, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { silentLogger } from '../base/logger.js';
import { takeOver } from './accepted-socket.js';
import {
  certified,
  get,
  issued,
  limits,
  listenerWith,
  open,
  rejection,
  serve,
  served,
  stranger,
  testCa,
} from './fixtures/tls-files.js';
import { Http1Server } from './http1/server.js';
import { SecureDialing } from './tls/secure-dialing.js';
import { connectSecurely } from './tls/secure-socket.js';
import type { TlsSettings } from './tls/tls-settings.js';

const host = '127.0.0.1';

/** We reach private properties only through `Reflect`. Node itself does not, so it keeps working. */
function hide(t: TestContext, hidden: string): void {
  const { get, set } = Reflect;
  t.mock.method(Reflect, 'get', (object: object, name: string) => (name === hidden ? undefined : get(object, name)));
  t.mock.method(
    Reflect,
    'set',
    (object: object, name: string, to: unknown) => name !== hidden && set(object, name, to),
  );
}

for (const name of ['_handle', 'fd']) {
  test(`plain connections are served without ${name}`, async (t) => {
    hide(t, name);
    const listener = listenerWith();
    const url = await open(listener, 'http');
    listener.serve({ http1: new Http1Server(serve, limits) });
    equal(await get(url), '1.1 false 127.0.0.1:port nobody');
  });
}

test('an accepted socket is kept if a new one does not take its handle', async (t) => {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, host);
  t.after(() => [client.destroy(), server.close()]);
  const [accepted] = await once(server, 'connection');
  // This is how the private option `handle` is added.
  const assign = t.mock.method(Object, 'assign', (options: object) => options);
  const socket = takeOver(accepted);
  assign.mock.restore();
  socket.end('still here');
  equal(socket, accepted);
  equal((await client.toArray()).join(''), 'still here');
});

for (const name of ['_parent', '_sharedCreds']) {
  test(`a TLS listener does not start without ${name}`, async (t) => {
    hide(t, name);
    await rejects(served({}), new RegExp(`cannot serve TLS on Node .*${name}`));
  });
}

test('a listener checks its clients without _handle', async (t) => {
  hide(t, '_handle');
  const url = await served({ ca: testCa.cert, allowedCommonNames: ['ada'] });
  match(await get(url, certified(issued('ada'))), /^1.1 true/);
  await rejects(get(url, certified(issued('bob'))));
  match(await rejection(), /authentication failed$/);
});

const removals: Record<string, (t: TestContext) => unknown> = {
  _handle: (t) => hide(t, '_handle'),
  verifyError: (t) => hide(t, 'verifyError'),
  'the event secure': (t) => t.mock.method(TLSSocket.prototype, 'prependOnceListener', () => {}),
};

for (const [name, remove] of Object.entries(removals)) {
  test(`without ${name}, a server must pass both OpenSSL's rules and ours`, async (t) => {
    const port = Number(new URL(await served({})).port);
    remove(t);
    const dial = async (tls: TlsSettings, dialled = host) => {
      const socket = connectSecurely({ ...new SecureDialing(tls, silentLogger).to(dialled), host, port });
      await once(socket, 'secureConnect').finally(() => socket.destroy());
    };
    await dial({ ca: testCa.cert });
    await rejects(dial({ ca: stranger.cert }), /unable to (verify|get local issuer)/);
    await rejects(dial({ ca: testCa.cert }, 'elsewhere'), /not elsewhere/);
    await rejects(dial({ ca: testCa.cert, allowedCommonNames: ['ada'] }), /authentication failed/);
  });
}
