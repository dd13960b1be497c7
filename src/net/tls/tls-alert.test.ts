// Proves: a refused side gets an alert with every cipher, and none of its bytes is served, nor any of ours sent to it.
import { equal, match, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect as connectPlainly } from 'node:net';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { silentLogger } from '../../base/logger.js';
import { certified, issued, rejection, served, stranger, testCa, trusting, validity } from '../fixtures/tls-files.js';
import { SecureDialing } from './secure-dialing.js';
import { connectSecurely } from './secure-socket.js';
import { dialErrorText } from './tls-errors.js';

const host = '127.0.0.1';

for (const ciphers of [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
]) {
  test(`a refused client gets an alert and no answer: ${ciphers}`, async () => {
    const isModern = ciphers.startsWith('TLS_');
    const port = Number(new URL(await served({ ca: testCa.cert, allowedCommonNames: ['ada'] })).port);
    for (const [options, alert, logged] of [
      [certified(issued('bob')), 'bad certificate', /authentication failed$/],
      [certified(stranger), 'unknown certificate authority', /unknown authority$/],
      [certified(issued('ada', { notAfter: new Date('2021-01-01') })), 'expired certificate', /has expired/],
      [trusting, isModern ? 'certificate required' : 'handshake failure', /didn't provide a certificate$/],
    ] as const) {
      const socket = connect({ ...options, host, port, ciphers, maxVersion: isModern ? 'TLSv1.3' : 'TLSv1.2' });
      socket.once('secureConnect', () => socket.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n'));
      socket.once('end', () => socket.destroy(new Error('closed without an alert')));
      socket.on('error', () => socket.destroy());
      const error = await once(socket, 'data').then(String, dialErrorText);
      socket.destroy();
      equal(error, `remote error: tls: ${alert}`);
      match(await rejection(), logged);
    }
  });
}

test('a refused server gets an alert, and nothing that was written early', async (t) => {
  const { cert, key } = stranger.issue({ hosts: [host], ...validity });
  const server = createServer({ cert, key }, (socket) => server.emit('error', new Error(`got ${socket.read()}`)));
  await once(server.listen(0, host), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const options = new SecureDialing({ ca: testCa.cert }, silentLogger).to(host);
  // The second is how connections through a proxy begin.
  for (const place of [() => ({ host, port }), () => ({ socket: connectPlainly({ host, port }) })]) {
    const failed = once(server, 'tlsClientError');
    await rejects(
      once(connectSecurely({ ...options, ...place() }).end('password'), 'secureConnect'),
      /unknown authority$/,
    );
    equal(dialErrorText((await failed)[0]), 'remote error: tls: bad certificate');
  }
});
