// Proves: a copy pauses inside a large value, while it unpacks, compresses and verifies it, and writes the same file as
// release 0.3.0 did without pauses.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { concatBytes, utf8 } from '../../base/bytes.js';
import { nodeIo } from '../node-io.js';
import { BlockWriter } from './block.js';
import { BlockIndex } from './block-index.js';
import { type RecodeSource, recodeInSlices } from './recode.js';

const [largeBytes, pieceBytes] = [1 << 20, 1 << 16];
const textOf = (bytes: number) =>
  utf8(Array.from({ length: bytes / 32 }, (_, n) => `{"name":"web-${(n * n) % 999_983}"}`.padEnd(32)).join(''));
const values = [64, 3200, largeBytes, 64, 64].map(textOf);

function plainSource(path: string): RecodeSource {
  const [writer, index] = [new BlockWriter(2 * largeBytes), new BlockIndex()];
  for (const [row, value] of values.entries()) {
    index.add(row + 1, 0, writer.start, row, true);
    writer.add(row + 1, 0, false, value);
    writer.finish();
  }
  writeFileSync(path, writer.slab.subarray(0, writer.start));
  const leftOut = new Uint32Array(1);
  return { path, index: index.pack(0, index.count), length: writer.start, rows: values.length, omitted: leftOut };
}

function copy(source: RecodeSource, compression: 'none' | 'required') {
  const steps = [...recodeInSlices(nodeIo, { sources: [source], liveBytes: largeBytes, compression, pieceBytes })];
  const pieces = steps.filter((piece) => piece !== undefined);
  const bytes = concatBytes(pieces.map((piece) => piece.bytes));
  return { bytes, index: concatBytes(pieces.map(({ index }) => index)), pauses: steps.length - pieces.length };
}

test('a large value is compressed and unpacked in slices', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-recode-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const plain = plainSource(join(folder, 'plain'));
  const packed = copy(plain, 'required');
  equal(createHash('sha256').update(packed.bytes).digest('hex').slice(0, 16), 'd42541672645ebb4');
  // The last slice ends without a pause.
  const pausesMin = largeBytes / pieceBytes - 2;
  ok(packed.pauses >= 2 * pausesMin, `${packed.pauses} pauses`);

  const path = join(folder, 'packed');
  writeFileSync(path, packed.bytes);
  const unpacked = copy({ ...plain, path, index: packed.index, length: packed.bytes.length }, 'none');
  ok(unpacked.pauses >= pausesMin, `${unpacked.pauses} pauses`);
  deepEqual(unpacked.bytes, copy(plain, 'none').bytes);
});
