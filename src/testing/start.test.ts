// Proves: a test that asks for TLS with the wrong option does not get a plaintext member.
import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { testMember } from './start.js';

test('TLS and authentication options are refused', async () => {
  for (const name of ['tls', 'certFile', 'authToken', 'auth'])
    await rejects(
      testMember({ [name]: 'a' }).then((member) => member.close()),
      new RegExp(`testMember has no option "${name}"`),
    );
});
