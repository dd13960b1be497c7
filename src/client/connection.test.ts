// Proves: a connection whose server ignores a ping is reset, so that the kernel does not deliver its requests later.
import { equal, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { createServer as createSecureServer } from 'node:tls';
import { dial } from '../net/dial.js';
import { server as certificate, trusting } from '../net/fixtures/tls-files.js';
import { pingTimeoutReason } from '../wire/http2/connection.js';
import { errorCode } from '../wire/http2/protocol.js';
import { Dialer } from './connection.js';

const settings = Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0);

for (const isSecure of [false, true])
  test(`an abandoned ${isSecure ? 'TLS' : 'TCP'} connection is reset, and reported as gone`, async (t) => {
    const { key, cert } = certificate;
    const server = isSecure ? createSecureServer({ key, cert, ALPNProtocols: ['h2'] }) : createServer();
    const dialer = new Dialer(undefined, false);
    t.after(() => {
      dialer.close();
      server.close();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const onGone = (reason: string) => server.emit('gone', reason);
    const dialing = dialer.dial({ port, onGone, ...(isSecure && { tls: trusting }) });
    const [socket] = (await once(server, isSecure ? 'secureConnection' : 'connection')) as [Socket];
    // Node may report a reset as a normal end. A write tells them apart, because the first one after a FIN succeeds.
    socket.allowHalfOpen = true;
    const ended = new Promise((resolve) => {
      socket.on('error', () => resolve('reset'));
      socket.on('end', () => socket.write(settings, (error) => resolve(error ? 'reset' : 'closed')));
    });
    t.after(() => socket.destroy());
    socket.resume().write(settings);
    const gone = once(server, 'gone');
    (await dialing).http2.fail(errorCode.noError, pingTimeoutReason);
    equal(await ended, 'reset');
    equal((await gone)[0], pingTimeoutReason);
  });

test('the TCP socket is closed if Node rejects the TLS settings', async (t) => {
  const server = createServer();
  const opened: Socket[] = [];
  t.after(() => {
    opened[0]?.destroy();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await rejects(dial({ host: '127.0.0.1', port, tls: { key: 'no key' }, onTcp: (socket) => opened.push(socket) }));
  equal(opened[0]?.destroyed, true);
});
