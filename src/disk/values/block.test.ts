// Proves: a packed value that reaches beyond its block is rejected, even under a valid checksum.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { noBytes } from '../../base/bytes.js';
import { checksum } from '../checksum.js';
import { Compressor } from '../migrations/lz.js';
import { Block, BlockWriter, packBlock } from './block.js';

test('a packed value is not read from the bytes after its block', () => {
  const writer = new BlockWriter(6000);
  writer.add(2, 0, false, new Uint8Array(5000));
  writer.finish();
  for (const cut of [0, 1]) {
    const stored = byteView(packBlock(writer.slab.subarray(0, writer.start), new Compressor(noBytes)).slice());
    const end = stored.bytes.length - cut;
    stored.view.setUint32(4, stored.view.getUint32(4, true) - cut, true);
    stored.view.setUint32(0, checksum(stored.bytes, 4, end, 0), true);
    equal(new Block().openStored(stored, 0, end, byteView(noBytes)), cut === 0);
  }
});
