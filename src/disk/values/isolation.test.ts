// Proves: with users or client certificates, the size on disk does not show what a value shares with another, and all
// values are read back.
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { authEnabledKey, buckets } from '../../mvcc/buckets.js';
import { defragmented, newFolder, onFatal, trackRemovals } from '../fixtures/value-stores.js';
import { committed, openStoredValues } from './stored-values.js';

const noise = (seed: number, length: number) => new Random(seed).bytes(length);
const [secret, wrongGuess] = [noise(1, 500), noise(2, 500)];
const accesses = ['users', 'later users', 'certificates', 'open'] as const;

/** Stores the secret, and then guesses of several sizes. Returns the size on disk, before and after a copy of the files. */
async function sizesAfter(guess: Bytes, access: (typeof accesses)[number], removed: () => Promise<unknown>) {
  const requiresCertificates = access === 'certificates';
  const store = openStoredValues(newFolder(), { onFatal, fileBytes: 1 << 20, requiresCertificates });
  const values: Bytes[] = [];
  const put = (value: Bytes) => store.append(values.push(value), 0, false, value);
  const enable = () => store.setRecord(buckets.auth, authEnabledKey, Uint8Array.of(1));
  if (access === 'users') enable();
  // The dictionary is a sample of these.
  for (let i = 0; i < 300; i++) put(concatBytes([secret, noise(3, 2500)]));
  await committed(store);
  if (access === 'later users') enable();
  for (const padding of [0, 200, 2500, 5000, 200_000]) {
    put(secret);
    put(concatBytes([guess, utf8(' '.repeat(padding))]));
    await committed(store);
  }
  const sizes = [store.diskBytes];
  ok(store.diskBytes < store.sizeBytes() - 150_000, 'a large value is compressed');
  put(secret);
  for (const main of [2, values.length]) store.drop(main, 0, false);
  await defragmented(store);
  await removed();
  sizes.push(store.diskBytes);
  for (let main = 3; main < values.length; main++) deepEqual(store.get(main, 0), values[main - 1]);
  await store.close();
  return sizes;
}

test('a right guess takes as much space as a wrong one, also if users came after the dictionary', async (t) => {
  const removed = trackRemovals(t);
  for (const access of accesses) {
    const [right, wrong] = [await sizesAfter(secret, access, removed), await sizesAfter(wrongGuess, access, removed)];
    for (const [at, bytes] of right.entries()) (access === 'open' ? notEqual : equal)(bytes, wrong[at], access);
  }
});
