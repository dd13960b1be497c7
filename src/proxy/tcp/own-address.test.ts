// Proves: every spelling of an address that leads to the gateway is recognized, and no other.
import { equal } from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { OwnAddress } from './own-address.js';

const others = Object.values(networkInterfaces())
  .flatMap((each) => each ?? [])
  .filter(({ internal, family }) => !internal && family === 'IPv4')
  .map(({ address }) => address);

const cases: readonly [host: string, own: readonly string[], foreign: readonly string[]][] = [
  ['127.0.0.1', ['127.0.0.1', '::ffff:127.0.0.1', '::ffff:7f00:1', '0.0.0.0'], ['127.0.0.2', '::1', ...others]],
  ['::1', ['::1', '0:0:0:0:0:0:0:1', '::'], ['127.0.0.1']],
  ['', ['127.0.0.1', '127.9.9.9', '::1', '::', '0.0.0.0', ...others], ['192.0.2.1', '2001:db8::1']],
  ['::', ['127.0.0.1', '::1', ...others], ['192.0.2.1']],
  ['0.0.0.0', ['127.0.0.1', '::ffff:127.0.0.1', '0.0.0.0', '::1', ...others], ['192.0.2.1']],
  ['fe80::1%lo', ['fe80::1', 'fe80::1%eth0'], ['fe80::2%lo']],
];

for (const [host, own, foreign] of cases)
  test(`a gateway on ${host || 'all addresses'}`, () => {
    const gateway = new OwnAddress(host, 2379);
    for (const address of own) equal(gateway.matches(address, 2379), true, address);
    for (const address of own) equal(gateway.matches(address, 2380), false, `${address}, with another port`);
    for (const address of foreign) equal(gateway.matches(address, 2379), false, address);
  });
