// Proves: compression pauses after data that does not shrink, and unpacking stops at its limit.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.js';
import { wholeOf } from '../store/object-store.js';
import { gunzip, gzip } from './gzip.js';

const zeros = new Uint8Array(1000);

test('compression resumes 15 pieces after one that did not shrink', async () => {
  const shrunk: boolean[] = [];
  for await (const member of gzip([zeros, new Random(1).bytes(1000), ...Array(16).fill(zeros)]))
    shrunk.push(member.length < 1000);
  deepEqual(shrunk, [true, ...Array(16).fill(false), true]);
});

test('a file that unpacks to more than its limit is damaged', async () => {
  equal((await wholeOf(gunzip('file', gzip([zeros]), 1000))).length, 1000);
  await rejects(wholeOf(gunzip('file', gzip([zeros]), 999)), /exceeds the size in its file name/);
});
