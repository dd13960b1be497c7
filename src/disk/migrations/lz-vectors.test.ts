// Proves: the codec's output is that of release 0.3.0, byte for byte. A repair makes a damaged block again and proves it
// by its old checksum, so any other output would fail on existing files. Never record these vectors again.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { concatBytes, noBytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { Compressor, Decompressor } from './lz.js';

const digest = (input: string | Uint8Array) => createHash('sha256').update(input).digest();
const times = (count: number, part: (n: number) => Uint8Array) =>
  concatBytes(Array.from({ length: count }, (_, n) => part(n)));
const pod = (n: number) =>
  utf8(
    `{"name":"web-${n}","node":"node-${n % 7}","image":"app@sha256:${digest(`${n}`).toString('hex')}","port":${8000 + (n % 3)}}`,
  );
const inputs = [
  noBytes,
  utf8('short'),
  new Uint8Array(70_000),
  pod(1000),
  times(3000, (n) => pod(500 + n)),
  times(300, (n) => digest(`noise ${n}`)),
  times(40, (n) => utf8(digest(`hex ${n}`).toString('hex'))),
  times(2000, (n) => utf8('abcdefgh'.slice(n % 5, 3 + (n % 6)))),
];

function vectorsOf(compressorOf: () => Pick<Compressor, 'compress'>): string[] {
  return inputs.map((input) => {
    const output = compressorOf().compress(input);
    return `${output.length} ${digest(output).toString('hex').slice(0, 16)}`;
  });
}

for (const [name, dictionary, vectors] of [
  [
    'without a dictionary',
    noBytes,
    [
      '0 e3b0c44298fc1c14',
      '6 58d2ad9ad456bc7c',
      '6 333911ab8cf3fac8',
      '136 2c63b3cc0e768f21',
      '134334 1f73685d05190b46',
      '9604 9c3c05d056fd66a3',
      '2309 69fde100d32fef64',
      '78 fccd2537021a7e98',
    ],
  ],
  [
    'with a dictionary',
    times(500, pod),
    [
      '0 e3b0c44298fc1c14',
      '6 58d2ad9ad456bc7c',
      '6 333911ab8cf3fac8',
      '53 b7cbdd0141648e10',
      '139615 74faf8e605b8a35b',
      '9604 9c3c05d056fd66a3',
      '2309 69fde100d32fef64',
      '78 fccd2537021a7e98',
    ],
  ],
  // These are from 0.4.0.
  [
    'with the largest dictionary of a value file',
    times(500, pod).subarray(0, 64 << 10),
    [
      '0 e3b0c44298fc1c14',
      '6 58d2ad9ad456bc7c',
      '6 333911ab8cf3fac8',
      '52 d1843c49568c614b',
      '139618 025f89dec578e78a',
      '9604 9c3c05d056fd66a3',
      '2309 69fde100d32fef64',
      '78 fccd2537021a7e98',
    ],
  ],
] as const) {
  test(`the output ${name} is as recorded, whatever was compressed before`, () => {
    const used = new Compressor(dictionary);
    deepEqual(
      vectorsOf(() => new Compressor(dictionary)),
      vectors,
    );
    deepEqual(
      vectorsOf(() => used),
      vectors,
    );
  });

  test(`the output ${name} unpacks to its input`, () => {
    const compressor = new Compressor(dictionary);
    for (const input of inputs) {
      const [packed, output] = [byteView(compressor.compress(input)), byteView(new Uint8Array(input.length))];
      ok(new Decompressor().open(packed, 0, packed.bytes.length).fill(output, 0, input.length, byteView(dictionary)));
      deepEqual(output.bytes, new Uint8Array(input));
    }
  });
}

test('unpacking stays within its input, its dictionary and its part of the output', () => {
  const dictionary = times(3, pod);
  const compressor = new Compressor(dictionary);
  const text = concatBytes([times(5, pod), utf8('abcdefg'.repeat(9) + 'ab'.repeat(20)), dictionary.subarray(-20)]);
  const margin = new Uint8Array(16).fill(255);
  for (let length = 0; length <= text.length; length++) {
    const input = text.subarray(0, length);
    const packed = byteView(compressor.compress(input).slice());
    const output = byteView(concatBytes([margin, new Uint8Array(length), margin]));
    const decompressor = new Decompressor().open(packed, 0, packed.bytes.length);
    ok(decompressor.fill(output, margin.length, margin.length + length, byteView(dictionary)));
    deepEqual(output.bytes, concatBytes([margin, input, margin]));
  }
});

test('a short output is as recorded', () => {
  const output = new Compressor(utf8('hello, world')).compress(utf8('hello, world; hello, word; 00112233445566778899'));
  equal(Buffer.from(output).toString('hex'), '07010c263b200ef00800643b203030313132323333343435353636373738383939');
});

test('inputs full of near matches compress as they always did', () => {
  const random = new Random(1);
  const all = createHash('sha256');
  for (let round = 0; round < 200; round++) {
    const letters = random.pick([2, 3, 5, 16]);
    const text = () => Uint8Array.from({ length: random.below(random.pick([20, 3000])) }, () => random.below(letters));
    const compressor = new Compressor(text());
    for (let input = 0; input < 5; input++) all.update(compressor.compress(text()));
  }
  equal(all.digest('hex').slice(0, 16), '4b67d7e99cfaa077');
});
