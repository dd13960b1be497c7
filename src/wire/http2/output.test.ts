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
