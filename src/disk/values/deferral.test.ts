// Proves: deferred files stay within their bounds of space and time, the oldest are kept, and a copy gains no time.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Deferral, type DeferralFacts } from './deferral.js';

const minute = 60_000;
const newFile = () => ({ length: 100 });

function setUp() {
  const deferral = new Deferral();
  const deferredAt = (nowMs: number, files: { length: number }[], facts: Partial<DeferralFacts> = {}) => {
    deferral.update(files, { nowMs, lastWriteMs: nowMs, fileBytes: 100, surplusBytes: 1e9, cacheBytes: 1e9, ...facts });
    return files.flatMap((file, at) => (deferral.has(file) ? at : []));
  };
  return { deferral, deferredAt };
}

test('the oldest files are deferred, within an eighth of the surplus, the page cache and 64 files', () => {
  const { deferral, deferredAt } = setUp();
  const files = Array.from({ length: 70 }, newFile);
  deepEqual([deferredAt(0, files).length, deferral.bytes], [64, 6400]);
  deepEqual(deferredAt(0, files, { surplusBytes: 2399 }), [0, 1]);
  deepEqual(deferredAt(0, files, { cacheBytes: 399 }), [0, 1, 2]);
  deepEqual([deferredAt(0, files, { surplusBytes: 0 }), deferral.bytes], [[], 0]);
});

test('a pause of the writes suspends the deferral, and does not extend it', () => {
  const { deferredAt } = setUp();
  const files = [newFile()];
  deepEqual(deferredAt(0, files, { lastWriteMs: -4999 }), [0]);
  deepEqual(deferredAt(minute, files, { lastWriteMs: minute - 5000 }), []);
  deepEqual(deferredAt(15 * minute - 1, files), [0]);
  deepEqual(deferredAt(15 * minute, files), []);
});

test('a copy has the deadline of its oldest source', () => {
  const { deferral, deferredAt } = setUp();
  const [older, newer, copy] = [newFile(), newFile(), newFile()];
  deferredAt(0, [older]);
  deferredAt(minute, [older, newer]);
  deferral.inherit(copy, [older, newer]);
  deepEqual([deferredAt(14 * minute, [copy]), deferredAt(15 * minute, [copy])], [[0], []]);
});
