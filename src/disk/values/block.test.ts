// Proves: a block returns the rows that it was given, and is stored plain if it does not shrink or fails its round trip.
// Content that contradicts its header is rejected, even under a valid checksum.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { finish } from '../../base/tasks/work.js';
import { isPlain, rowAt, storedBlockOf } from '../fixtures/blocks.js';
import { frameBytesMax, Zstd } from '../zstd.js';
import { Block } from './block.js';
import { blockKind, contentAt, seal } from './block-format.js';
import { BlockPacker } from './block-packer.js';
import { BlockWriter } from './block-writer.js';
import { noDictionary } from './dictionary.js';

const textOf = (length: number) => Uint8Array.from({ length }, (_, at) => (at >> 6) % 251);
const damage = () => new Error('damaged');

function valuesIn(stored: Bytes, damageError?: () => Error): Bytes[] | undefined {
  const [block, values] = [new Block(), [] as Bytes[]];
  if (!block.openStored(byteView(stored), 0, stored.length, noDictionary, damageError)) return undefined;
  for (; block.hasRow; block.next()) values.push(block.value().slice());
  return values;
}

test('values of any size are read back, at once or on demand', () => {
  for (const length of [1000, 4000, 4100, frameBytesMax, frameBytesMax + 1, 3 * frameBytesMax]) {
    const values = [noBytes, textOf(length), textOf(9)];
    const stored = storedBlockOf(values.map((value, at) => rowAt(at + 1, value)));
    ok(stored.length < length / 2);
    deepEqual([valuesIn(stored), valuesIn(stored, damage)], [values, values]);
  }
});

test('blocks that do not shrink are plain, and no run of them keeps another from being compressed', () => {
  const [packer, random] = [new BlockPacker(), new Random(1)];
  const packsPlain = (value: Bytes) => {
    const writer = new BlockWriter();
    writer.add(1, 0, false, value);
    return isPlain(finish(packer.pack(writer, noDictionary)));
  };
  for (const length of [10, 3000])
    for (let run = 1; run < 40; run++) {
      for (let i = 0; i < run; i++) ok(packsPlain(random.bytes(length)));
      equal(packsPlain(textOf(3000)), false);
    }
});

test('a block is stored plain if a frame does not unpack to its original', (t) => {
  const { compress } = Zstd.prototype;
  for (const [length, badFrame] of [
    [3000, 0],
    [3 * frameBytesMax, 2],
  ] as const) {
    const { mock } = t.mock.method(Zstd.prototype, 'compress');
    mock.mockImplementationOnce(
      (input, start, end, output) => compress.call(noDictionary.codec, input.with(end - 1, 255), start, end, output),
      badFrame,
    );
    const stored = storedBlockOf([rowAt(1, textOf(length))]);
    deepEqual([isPlain(stored), valuesIn(stored)], [true, [textOf(length)]]);
    mock.restore();
  }
});

test('a packed value is not read from the bytes after its block', () => {
  const stored = storedBlockOf([rowAt(2, new Uint8Array(5000))]);
  const end = seal(stored.subarray(0, -1), blockKind.zstd).length;
  equal(new Block().openStored(byteView(stored), 0, end, noDictionary), false);
});

test('no change of a byte gets past a full check, and a bad frame is damage to a lazy read', () => {
  for (const length of [3000, 5000]) {
    const values = [textOf(length), textOf(100)];
    const stored = storedBlockOf(values.map((value, at) => rowAt(at + 1, value)));
    const changedAt = (at: number) => seal(stored.with(at, (stored[at] ?? 0) ^ 4), blockKind.zstd);
    for (let at = 8; at < stored.length; at++) {
      const found = valuesIn(changedAt(at));
      // A frame has bits that do not affect its content.
      if (at < contentAt.zstd) equal(found, undefined, `byte ${at}`);
      else deepEqual(found ?? values, values, `byte ${at}`);
    }
    const bad = changedAt(Buffer.from(stored).indexOf('28b52ffd', 0, 'hex'));
    if (length > 4096) throws(() => valuesIn(bad, damage), /damaged/);
    else equal(valuesIn(bad, damage), undefined);
  }
});
