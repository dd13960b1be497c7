// Proves: a wait for a deletion reads the key instead while a quota refuses its watch.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Namespace } from '../namespace.js';
import { cancelErrorOf } from './stream.js';
import { untilDeleted } from './until-changed.js';

test('a refused watch does not end the wait', async () => {
  const rejection = cancelErrorOf('quorate: quota exceeded: user shop uses 50 of 50 (watches, rule 1)');
  let reads = 0;
  const keys = {
    watch: () => ({ next: () => Promise.reject(rejection), [Symbol.dispose]() {} }),
    list: async () => ({ pairs: ++reads < 2 ? [{ createRevision: 1 }] : [], revision: 1 }),
  } as unknown as Namespace;
  await untilDeleted(keys, { key: 'a', createRevision: 1, revision: 1 });
  equal(reads, 2);
});
