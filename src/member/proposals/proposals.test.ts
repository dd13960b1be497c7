// Proves: if a client has gone, its response is not built.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { backgroundContext } from '../ports/member-api.js';
import { Proposals } from './proposals.js';

test('a request whose client has gone has no waiter, but still counts as pending', () => {
  const proposals = new Proposals(1000);
  const results: string[] = [];
  const context = { ...backgroundContext };
  const waiter = {
    applied: () => results.push('applied'),
    failed: (error: string) => results.push(error),
    context,
  };
  proposals.register(1, waiter, 0);
  equal(proposals.has(1), true);
  context.canceled = true;
  deepEqual([proposals.has(1), proposals.has(2), proposals.count], [false, false, 1]);
  equal(proposals.applied(1, { kind: 'done', revision: 1 }), 0);
  equal(proposals.count, 0);
});
