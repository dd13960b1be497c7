// Proves: a sandbox that forbids listing the network interfaces causes no error.
import { deepEqual, equal } from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test } from 'node:test';
import { defaultHost } from './default-host.js';
import { localAddresses } from './local-addresses.js';

test('without netlink, no address is known', (t) => {
  const { mock } = t.mock.method(os, 'networkInterfaces', () => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  });
  syncBuiltinESMExports();
  try {
    deepEqual(localAddresses(), []);
    equal(defaultHost(), undefined);
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
});
