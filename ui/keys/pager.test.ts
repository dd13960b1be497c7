// Proves: pages stay small enough to parse when large values follow small ones, and any single value can be read.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Pager } from './pager';

/** Responds with `limit` values of this size. */
const valuesOf = (bytes: number) => async (limit: number) => {
  const value = new Uint8Array(bytes);
  let sent = 0;
  return new Response(new ReadableStream({ pull: (body) => (sent++ < limit ? body.enqueue(value) : body.close()) }));
};

test('pages grow for small values and shrink for large ones', async () => {
  const pager = new Pager();
  for (const keys of [16, 32, 64, 128, 256, 512, 1024, 1024]) equal((await pager.read(valuesOf(1))).length, keys);
  equal((await pager.read(valuesOf(1 << 20))).length, 16 << 20);
  equal((await pager.read(valuesOf(33 << 20))).length, 33 << 20);
});
