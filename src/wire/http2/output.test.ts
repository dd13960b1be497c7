// Proves: output that a socket does not take holds memory in proportion to its length, and is not overwritten.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ChunkPool, chunkBytes, Output } from './output.js';

test('short writes that wait for the socket do not hold a chunk each', () => {
  const output = new Output(new ChunkPool(), () => {});
  const writes = Array.from({ length: 200 }, (_, i) => new Uint8Array(100).fill(i));
  const taken = writes.flatMap((bytes) => {
    output.append(bytes);
    return output.take();
  });
  deepEqual(taken, writes);
  ok(taken.reduce((sum, { buffer }) => sum + buffer.byteLength, 0) < 2 * chunkBytes);
});

test('a few bytes for each of thousands of connections do not take a chunk each', () => {
  const pool = new ChunkPool();
  const outputs = Array.from({ length: 3000 }, () => new Output(pool, () => {}));
  for (let round = 0; round < 20; round++) for (const output of outputs) output.append(new Uint8Array(50).fill(round));
  const taken = outputs.map((output) => Buffer.concat(output.take()));
  const pinnedBytes = outputs.reduce((sum, output) => sum + output.pinnedBytes, 0);
  ok(pinnedBytes < 16 << 20, `${pinnedBytes}`);
  const expected = Buffer.concat(Array.from({ length: 20 }, (_, round) => Buffer.alloc(50, round)));
  for (const bytes of taken) deepEqual(bytes, expected);
});
