// Proves: the proxy's health follows what a member says about its quorum, and etcd, which says nothing, passes.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../client/caller.js';
import { EtcdError } from '../../client/errors.js';
import { checkQuorum } from './pages.js';

test('a member that says no, or lets the question wait, is a fault', async () => {
  const responses = [
    async () => ({ status: 1 }),
    async () => ({ status: 2 }),
    () => Promise.reject(EtcdError.of('contextDeadlineExceeded')),
    () => Promise.reject(EtcdError.of('unknownHealthService')),
  ];
  const errors = await Promise.all(responses.map((call) => checkQuorum({ call } as unknown as Caller)));
  deepEqual(errors.map(Boolean), [false, true, true, false]);
});
