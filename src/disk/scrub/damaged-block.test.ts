// Proves: a block of a compressed file is rebuilt at its old size when the peer no longer has its dropped rows.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { Compressor, viewed } from '../../wire/lz.js';
import { Block, BlockWriter, packBlock } from '../values/block.js';
import { candidateFor } from './damaged-block.js';

for (const [name, droppedValue, value, isPlain] of [
  ['a packed block', new Uint8Array(3000).fill(7), new Uint8Array(5000).fill(8), false],
  ['a block that did not shrink', Uint8Array.of(7), new Random(1).bytes(5000), true],
] as const) {
  test(`${name} is padded to its old size`, () => {
    const [compressor, writer] = [new Compressor(noBytes), new BlockWriter(9000)];
    writer.add(2, 0, false, droppedValue);
    writer.add(3, 0, false, value);
    writer.finish();
    const sizeBytes = packBlock(writer.slab.subarray(0, writer.start), compressor).length;
    equal(sizeBytes === writer.start, isPlain);
    const range = { from: { main: 2, sub: 0 }, to: { main: 4, sub: 0 } };
    const rows = [{ main: 3, sub: 0, isTombstone: false, isDropped: false, value }];
    const candidate = candidateFor(
      { range, sizeBytes, isDense: true, compressor, dropped: [true, false], remains: noBytes },
      { rows, isComplete: true, revision: 4, compacted: 3 },
    );
    equal(candidate?.bytes.length, sizeBytes);
    const block = new Block();
    ok(block.openStored(viewed(candidate.bytes), 0, sizeBytes, viewed(noBytes)) && block.find(3, 0));
    deepEqual([block.position, block.value()], [1, value]);
  });
}
