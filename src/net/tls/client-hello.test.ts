// Proves: only a ClientHello with a browser's dummy values counts as a browser's, and no input throws.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { isBrowserHello } from './client-hello.js';

const uint16 = (value: number) => [value >> 8, value & 0xff];
const sized = (bytes: readonly number[]) => [...uint16(bytes.length), ...bytes];

function helloOf(suites: readonly number[], extensions: readonly number[]): Buffer {
  const session = [32, ...Array(32).fill(0x0a)];
  const listed = extensions.flatMap((type) => [...uint16(type), ...sized([0xfe, 0x0d, 0])]);
  const body = [3, 3, ...Array(32).fill(0x0a), ...session, ...sized(suites.flatMap(uint16)), 1, 0, ...sized(listed)];
  return Buffer.from([0x16, 3, 1, ...sized([1, 0, ...sized(body)])]);
}

test('a reserved cipher suite or an Encrypted Client Hello marks a browser', () => {
  equal(isBrowserHello(helloOf([0x4a4a, 0x1301], [16])), true);
  equal(isBrowserHello(helloOf([0x1301], [16, 0xfe0d, 43])), true);
  equal(isBrowserHello(helloOf([0x1301], [16, 43])), false);
  equal(isBrowserHello(helloOf([0x4a4a], [16]).subarray(0, -1)), false);
});

test("Node's client is no browser", async () => {
  const socket = new PassThrough();
  const sent = once(socket, 'sent');
  socket._write = (chunk) => socket.emit('sent', chunk);
  const client = connect({ socket, ALPNProtocols: ['h2', 'http/1.1'] });
  const [hello] = await sent;
  client.destroy();
  equal(hello[0], 0x16);
  equal(isBrowserHello(hello), false);
});

test('a damaged hello does not throw', () => {
  forSeeds(200, (random) => {
    const hello = helloOf([0x1301], [16, 43]);
    for (let i = 0; i < 3; i++) hello[random.below(hello.length)] = random.below(256);
    equal(typeof isBrowserHello(hello.subarray(0, random.pick([hello.length, random.below(hello.length)]))), 'boolean');
  });
});
