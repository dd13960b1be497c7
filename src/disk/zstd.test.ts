// Proves: the kept contexts read and write the same frames as Node's public functions, whatever they were given before,
// and their number is bounded. A runtime that ignores dictionaries can read those frames too.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { createZstdDecompress, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { byteView } from '../base/byte-view.js';
import { type Bytes, concatBytes, noBytes, plainBytes } from '../base/bytes.js';
import { Random } from '../base/random.js';
import { Writer } from '../wire/proto/writer.js';
import { frameBytesMax, unpackInline, Zstd } from './zstd.js';

const random = new Random(1);
const dictionary = concatBytes([new Uint8Array(8), random.bytes(64 << 10)]);
const contentOf = (length: number) =>
  Uint8Array.from({ length }, (_, at) => (at % 200 === 199 ? random.below(256) : (dictionary[at % 60_000] ?? 0)));
const values = [1, 255, 256, 3000, 70_000, frameBytesMax].map(contentOf);

function compressed(codec: Zstd, value: Bytes): Bytes {
  const output = new Writer();
  ok(codec.compress(value, 0, value.length, output));
  return output.copy();
}

/** Also checks that the bytes beside the output stay as they are. */
function unpacked(codec: Zstd, frame: Bytes, length: number): Bytes | undefined {
  const output = byteView(new Uint8Array(length + 2).fill(7));
  const isValid = codec.unpack(byteView(frame), 0, frame.length, output, 1, 1 + length);
  deepEqual([output.bytes[0], output.bytes.at(-1)], [7, 7]);
  return isValid ? output.bytes.slice(1, -1) : undefined;
}

test('frames are those of the public functions', () => {
  for (const content of [dictionary, noBytes]) {
    const [codec, options] = [new Zstd(content), content.length > 0 ? { dictionary: content } : {}];
    for (const value of [...values, random.bytes(frameBytesMax)]) {
      deepEqual(plainBytes(zstdDecompressSync(compressed(codec, value), options)), value);
      deepEqual(unpacked(codec, plainBytes(zstdCompressSync(value, options)), value.length), value);
    }
  }
  ok(compressed(new Zstd(dictionary), contentOf(3000)).length < 300, 'the dictionary is used');
  deepEqual(
    [compressed(new Zstd(dictionary), noBytes), unpacked(new Zstd(dictionary), noBytes, 0)],
    [noBytes, noBytes],
  );
});

test('a bad frame is rejected, and does not affect the next', () => {
  const [codec, value] = [new Zstd(dictionary), contentOf(3000)];
  const frame = compressed(codec, value);
  equal(unpacked(new Zstd(noBytes), frame, value.length), undefined);
  equal(unpacked(codec, frame, value.length + 1), undefined);
  for (let at = 0; at < frame.length; at++) {
    equal(unpacked(codec, frame.subarray(0, at), value.length), undefined);
    unpacked(codec, frame.with(at, random.below(256)), value.length);
    unpacked(codec, frame, at);
    deepEqual(unpacked(codec, concatBytes([frame, new Uint8Array(at % 7)]), value.length), value);
  }
});

test('the oldest contexts are closed when there are too many dictionaries', (t) => {
  const codecs = Array.from({ length: 100 }, (_, at) => new Zstd(dictionary.subarray(0, 4000 + at)));
  const value = contentOf(3000);
  const frames = codecs.map((codec) => compressed(codec, value));
  const unpackAll = () =>
    codecs.forEach((codec, at) => void deepEqual(unpacked(codec, frames[at] ?? noBytes, 3000), value));
  unpackAll();
  const close = t.mock.method(Object.getPrototypeOf(createZstdDecompress()), 'close');
  unpackAll();
  equal(close.mock.callCount(), codecs.length);
});

test('a frame can be unpacked without support for dictionaries', () => {
  const withoutSize = { params: { 200: 0 } };
  for (const value of values) {
    const frames = [compressed(new Zstd(dictionary), value), plainBytes(zstdCompressSync(value, withoutSize))];
    for (const frame of frames) {
      const output = new Uint8Array(value.length);
      ok(unpackInline(concatBytes([frame, new Uint8Array(9)]), dictionary, output));
      deepEqual(output, value);
      equal(unpackInline(frame, dictionary, new Uint8Array(value.length + 1)), false);
      equal(unpackInline(frame.subarray(0, -1), dictionary, output), false);
    }
  }
});
