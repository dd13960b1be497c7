// Proves: a block is rebuilt at its old size when the peer no longer has its dropped rows, its rows are proven whatever
// bytes zstd makes of them, and the last block never gets a row that it did not have.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { noBytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { endOfRevisions } from '../../repair/rebuild/revisions.js';
import { isPlain, rowAt, storedBlockOf, useOtherZstd } from '../fixtures/blocks.js';
import { Lz } from '../migrations/lz-blocks.js';
import { Block } from '../values/block.js';
import { blockKind, seal } from '../values/block-format.js';
import { BlockWriter } from '../values/block-writer.js';
import { noDictionary } from '../values/dictionary.js';
import { rebuildBlock } from './damaged-block.js';

const range = { from: { main: 2, sub: 0 }, to: { main: 4, sub: 0 } };
const lz = { codec: new Lz(noBytes), stored: noBytes };

for (const [name, droppedValue, value, dictionary] of [
  ['a zstd block', new Random(1).bytes(3000), new Uint8Array(5000).fill(8), noDictionary],
  ['a block of format 4', new Random(1).bytes(3000), new Uint8Array(5000).fill(8), lz],
  ['a block that did not shrink', Uint8Array.of(7), new Random(1).bytes(5000), noDictionary],
] as const) {
  test(`${name} is padded to its old size`, () => {
    const stored = storedBlockOf([rowAt(2, droppedValue), rowAt(3, value)], dictionary);
    const sizeBytes = (dictionary === lz ? lz.codec.pack(stored) : stored).length;
    const candidate = rebuildBlock(
      { range, sizeBytes, isDense: true, dictionary, dropped: [true, false], onDisk: noBytes },
      { rows: [rowAt(3, value)], isComplete: true, revision: 4, compacted: 3 },
    );
    ok(candidate);
    deepEqual([candidate.bytes.length, isPlain(candidate.bytes)], [sizeBytes, droppedValue.length === 1]);
    const block = new Block();
    ok(block.openStored(byteView(candidate.bytes), 0, sizeBytes, dictionary) && block.find(3, 0));
    deepEqual([block.position, block.value()], [1, value]);
  });
}

test('the rows of a zstd block are proven by its summary or by its content, although zstd has changed', (t) => {
  const rowsOf = (byte: number) => [2, 3].map((main) => rowAt(main, new Uint8Array(3000).fill(byte)));
  const stored = storedBlockOf(rowsOf(1));
  useOtherZstd(t);
  const rebuild = (byte: number, from: number, to: number) => {
    const layout = {
      range,
      sizeBytes: stored.length,
      isDense: true,
      dictionary: noDictionary,
      dropped: [false, false],
    };
    const revisions = { rows: rowsOf(byte), isComplete: true, revision: 4, compacted: 0 };
    const candidate = rebuildBlock({ ...layout, onDisk: stored.slice().fill(0xff, from, to) }, revisions);
    ok(candidate && new Block().openStored(byteView(candidate.bytes), 0, candidate.bytes.length, noDictionary));
    return [candidate.isProven, candidate.bytes.length > stored.length];
  };
  deepEqual(rebuild(1, 20, 60), [true, true]);
  deepEqual(rebuild(1, 0, 20), [true, false]);
  deepEqual(rebuild(1, 0, 60), [false, true]);
  deepEqual([rebuild(2, 20, 60)[0], rebuild(2, 0, 20)[0]], [false, false]);
});

test('in the last block, a later row does not take the place of one that the peer has compacted', () => {
  const row = (main: number, sub: number) => ({ main, sub, isTombstone: false, isDropped: false, value: noBytes });
  const [transaction, puts] = [
    [row(5, 0), row(5, 1)],
    [row(5, 0), row(6, 0)],
  ];
  const rebuilds = (own: typeof puts, rows: typeof puts, keptBytes = 0) => {
    const writer = new BlockWriter();
    for (const { main, sub, value } of own) writer.add(main, sub, false, value);
    const { isDense } = writer;
    const range = { from: { main: 5, sub: 0 }, to: endOfRevisions };
    const remains = seal(writer.bytes, blockKind.plain).subarray(0, keptBytes);
    const shape = { range, sizeBytes: writer.length, isDense, dropped: [false, false], onDisk: remains };
    return rebuildBlock(shape, { rows, isComplete: true, revision: 7, compacted: 7 }) !== undefined;
  };
  equal(rebuilds(transaction, puts), false);
  equal(rebuilds(puts, [row(5, 0), row(7, 0)]), false);
  equal(rebuilds(puts, puts), true);
  equal(rebuilds(transaction, transaction, 4), true, 'the checksum proves it');
});
