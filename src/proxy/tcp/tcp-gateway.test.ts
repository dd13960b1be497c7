// Proves: connections pass through unchanged, in both directions and to their last byte; failed endpoints are
// deactivated and recover; slow readers, many clients and shutdown do not harm other connections.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { after, test } from 'node:test';
import { createServer as createSecureServer } from 'node:tls';
import { freePort } from '../../net/fixtures/free-ports.js';
import { listen } from '../../net/fixtures/test-server.js';
import { ofServer, stranger, testCa, validity } from '../../net/fixtures/tls-files.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import type { Endpoint } from './remotes.js';
import { TcpGateway, type TcpGatewayOptions } from './tcp-gateway.js';

const loopback = '127.0.0.1';
const address = { host: loopback, port: 0, path: '', secure: false };
const at = (port: number, mustVerify = false): Endpoint => ({
  ...{ host: loopback, port, priority: 0, weight: 0 },
  mustVerify,
});

/** A server that sends its name, and then what it gets. Returns its port. */
const echo = (name: string, port = 0): Promise<number> =>
  listen(
    createServer({ allowHalfOpen: true }, (socket) => {
      socket.on('error', () => {}); // A probe leaves without reading.
      socket.write(name);
      socket.pipe(socket);
    }),
    port,
  );

/** A server whose connections the test holds itself. */
async function silent() {
  const server = createServer();
  return { port: await listen(server), accepted: once(server, 'connection') as Promise<[Socket]> };
}

async function gatewayTo(endpoints: readonly Endpoint[], options: Partial<TcpGatewayOptions> = {}) {
  const log = new RecordingLogger();
  const dialing = new SecureDialing({ ca: testCa.cert }, log);
  const timeouts = { retryDelayMs: 3_600_000, dialTimeoutMs: 60_000, checkMs: 60_000 };
  const gateway = await TcpGateway.listen({ address, endpoints, dialing, ...timeouts, log, ...options });
  after(() => gateway.close(1));
  return { gateway, log, port: gateway.ownAddress.port };
}

async function dial(port: number): Promise<Socket> {
  const socket = connect({ port, host: loopback, allowHalfOpen: true });
  await once(socket, 'connect');
  after(() => socket.destroy());
  return socket;
}

/** Sends `text`, half-closes, and returns the whole response. */
async function ask(port: number, text = '?'): Promise<string> {
  const socket = await dial(port);
  socket.end(text);
  return Buffer.concat(await socket.toArray()).toString();
}

test('endpoints take turns, and answer after the client has ended its side', async () => {
  const { port } = await gatewayTo([at(await echo('a')), at(await echo('b'))]);
  deepEqual([await ask(port, '1'), await ask(port, '2'), await ask(port, '3')], ['a1', 'b2', 'a3']);
});

test('an endpoint that fails is set aside until it answers again', async () => {
  const dead = await freePort();
  const { gateway, log, port } = await gatewayTo([at(dead), at(await echo('b'))]);
  deepEqual([await ask(port), await ask(port), await ask(port)], ['b?', 'b?', 'b?']);
  const address = `${loopback}:${dead}`;
  const fields = { address, interval: '1h0m0s', error: `dial tcp ${address}: connect: connection refused` };
  await gateway.probeInactive();
  const failed = 'failed to activate endpoint (stay inactive for another interval)';
  deepEqual(log.lines, [
    { msg: 'deactivated endpoint', fields },
    { msg: failed, fields },
  ]);
  await echo('back', dead);
  await gateway.probeInactive();
  deepEqual(log.find('activated'), { address });
  deepEqual([await ask(port), await ask(port)].sort(), ['b?', 'back?']);
});

test('a cluster that has restarted is found at once, although all endpoints were set aside', async () => {
  const dead = await freePort();
  const { port } = await gatewayTo([at(dead)]);
  equal(await ask(port), '');
  await echo('back', dead);
  equal(await ask(port), 'back?');
});

test('endpoints change, and open connections stay', async () => {
  const { gateway, port } = await gatewayTo([at(await echo('a'))]);
  const early = await dial(port);
  deepEqual(String(await once(early, 'data')), 'a');
  await gateway.setEndpoints([at(await echo('b'))]);
  equal(await ask(port), 'b?');
  early.end('still here');
  equal(String(Buffer.concat(await early.toArray())), 'still here');
});

test('a client that does not read holds no memory, and others are served', async () => {
  const total = 48 << 20;
  let isAllSent = false;
  const source = await listen(createServer((socket) => void socket.end(Buffer.alloc(total), () => (isAllSent = true))));
  const { gateway, port } = await gatewayTo([at(source)]);
  const slow = await dial(port);
  await once(slow, 'readable');
  await gateway.setEndpoints([at(await echo('b'))]);
  // Without backpressure, the gateway would read everything in these turns.
  for (let turn = 0; turn < 200; turn++) equal(await ask(port), 'b?');
  ok(!isAllSent);
  let received = 0;
  for await (const chunk of slow) received += chunk.length;
  equal(received, total);
});

test('a connection that breaks off breaks off the other one', async () => {
  const endpoint = await silent();
  const { port } = await gatewayTo([at(endpoint.port)]);
  const client = await dial(port);
  const [server] = await endpoint.accepted;
  client.write('half');
  await once(server, 'data');
  client.resetAndDestroy();
  const [error] = await once(server, 'error');
  equal(error.code, 'ECONNRESET');
});

test('an endpoint that needs a proof is used only if its certificate is valid', async () => {
  const securely = (tls: object) =>
    listen(createSecureServer(tls, (socket) => socket.end()).on('tlsClientError', () => {}));
  const forged = stranger.issue({ commonName: 'server', hosts: [loopback], ...validity });
  const [good, bad, plain] = [await securely(ofServer), await securely(forged), await echo('plain')];
  const { gateway, log, port } = await gatewayTo([at(good, true), at(bad, true), at(plain, true)]);
  await gateway.probeInactive();
  deepEqual(log.find('activated'), { address: `${loopback}:${good}` });
  const reasons = log.lines.filter(({ msg }) => msg.startsWith('failed to activate')).map(({ fields }) => fields.error);
  deepEqual(reasons.sort(), [
    'tls: failed to verify certificate: x509: certificate signed by unknown authority',
    'tls: first record does not look like a TLS handshake',
  ]);
  await gateway.setEndpoints([at(bad, true), at(plain, true)]);
  equal(await ask(port), '', 'not even if there is no other');
});

test('a crowd that says nothing leaves descriptors for others', async () => {
  const { log, port } = await gatewayTo([at(await echo('a'))], { descriptorsMax: 200 });
  const crowd = await Promise.all(Array.from({ length: 100 }, () => dial(port)));
  equal(await ask(port, ' customer'), 'a customer');
  ok(log.find('closed connections because the remaining file descriptors are reserved'));
  for (const socket of crowd) socket.destroy();
});

test('at the end, connections are closed, and the port is free', async () => {
  const { gateway, port } = await gatewayTo([at(await echo('a'))]);
  const quiet = await dial(port);
  equal(String(await once(quiet, 'data')), 'a');
  await gateway.close(1);
  equal((await quiet.toArray()).length, 0);
  await rejects(dial(port), { code: 'ECONNREFUSED' });
});
