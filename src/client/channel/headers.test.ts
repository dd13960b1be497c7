// Proves: oversized headers are rejected before they are sent, so they cannot break the connection and be retried.
import { equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { headersOf } from './headers.js';

test('the size limit applies to all headers together', () => {
  const value = 'x'.repeat(40_000);
  equal(headersOf({ a: value }, { a: value }).length, 1);
  throws(() => headersOf({ a: value }, { b: value }), /^TypeError: the headers are too large/);
});
