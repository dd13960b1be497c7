// Proves: a block of a compressed file is rebuilt at its old size when the peer no longer has its dropped rows,
// and the last block never gets a row that it did not have.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { noBytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { endOfRevisions } from '../../repair/rebuild/revisions.js';
import { Compressor } from '../migrations/lz.js';
import { Block, BlockWriter, packBlock } from '../values/block.js';
import { rebuildBlock } from './damaged-block.js';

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
    const candidate = rebuildBlock(
      { range, sizeBytes, isDense: true, compressor, dropped: [true, false], onDisk: noBytes },
      { rows, isComplete: true, revision: 4, compacted: 3 },
    );
    equal(candidate?.bytes.length, sizeBytes);
    const block = new Block();
    ok(block.openStored(byteView(candidate.bytes), 0, sizeBytes, byteView(noBytes)) && block.find(3, 0));
    deepEqual([block.position, block.value()], [1, value]);
  });
}

test('in the last block, a later row does not take the place of one that the peer has compacted', () => {
  const row = (main: number, sub: number) => ({ main, sub, isTombstone: false, isDropped: false, value: noBytes });
  const [transaction, puts] = [
    [row(5, 0), row(5, 1)],
    [row(5, 0), row(6, 0)],
  ];
  const rebuilds = (own: typeof puts, rows: typeof puts, keptBytes = 0) => {
    const writer = new BlockWriter(100);
    for (const { main, sub, value } of own) writer.add(main, sub, false, value);
    const { isDense } = writer;
    writer.finish();
    const range = { from: { main: 5, sub: 0 }, to: endOfRevisions };
    const remains = writer.slab.subarray(0, keptBytes);
    const shape = { range, sizeBytes: writer.start, isDense, dropped: [false, false], onDisk: remains };
    return rebuildBlock(shape, { rows, isComplete: true, revision: 7, compacted: 7 }) !== undefined;
  };
  equal(rebuilds(transaction, puts), false);
  equal(rebuilds(puts, [row(5, 0), row(7, 0)]), false);
  equal(rebuilds(puts, puts), true);
  equal(rebuilds(transaction, transaction, 4), true, 'the checksum proves it');
});
