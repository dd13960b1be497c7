// Proves: an export reads back byte for byte, however an editor or a shell has saved it, and a broken file is refused whole.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import { pairLine, pairsIn } from './key-file';

const utf8 = (text: string) => Buffer.from(text);
const base64 = (text: string) => utf8(text).toString('base64');
const read = (file: Uint8Array) =>
  pairsIn(file).map(({ key, value }) => [key, value].map((bytes) => Buffer.from(bytes).toString()));
const lineOf = (key: Uint8Array, value: Uint8Array, lease = '0') =>
  pairLine({ key, value, lease, revision: 2, version: 1 });

const encodings = {
  'UTF-8': utf8,
  'UTF-8 with a BOM': (text: string) => utf8(`\ufeff${text}`),
  'UTF-16 LE': (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16 BE': (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};
const lines = ['{"key":"a","value":"é 😀\\r\\n"}', '{"key":"配置","value":""}'];
const pairs = [
  ['a', 'é 😀\r\n'],
  ['配置', ''],
];

for (const [name, encoded] of Object.entries(encodings)) {
  for (const end of ['\n', '\r\n', '\r'])
    test(`${name}, with lines that end in ${JSON.stringify(end)}`, () => {
      for (const last of ['', end, `${end} ${end}`]) deepEqual(read(encoded(lines.join(end) + last)), pairs);
      throws(() => pairsIn(encoded([lines[0], '', '{"key":'].join(end))), /Line 3 is not/);
    });

  test(`${name}, empty`, () => {
    for (const text of ['', '\n', '\r\n']) deepEqual(read(encoded(text)), []);
  });
}

test('files with a BOM can be concatenated', () => {
  deepEqual(read(utf8(lines.map((line) => `\ufeff${line}\r\n`).join(''))), pairs);
});

test('the output of etcdctl is read, with its empty values and leases', () => {
  const kvs = [
    { key: base64('a'), mod_revision: 2, value: base64('é') },
    { key: base64('b'), mod_revision: 3, lease: 7 },
  ];
  const file = utf8(`${JSON.stringify({ header: {}, kvs })}\n{"header":{}}\n`);
  deepEqual(read(file), [
    ['a', 'é'],
    ['b', ''],
  ]);
  deepEqual(
    pairsIn(file).map(({ lease }) => lease !== 0n),
    [false, true],
  );
});

test('a file in another encoding, or one that was cut within a character, is refused', () => {
  throws(() => pairsIn(Buffer.from('{"key":"a","value":"café"}', 'latin1')), /not UTF-8/);
  throws(() => pairsIn(encodings['UTF-16 LE'](lines.join('\n')).subarray(0, -1)), /not UTF-8/);
});

test('a line that is no pair is named', () => {
  const broken = ['a=1', 'null', '[1]', '{"key":"a"}', '{"key":"","value":""}', '{"key":"a","value":1}'];
  for (const line of [...broken, '{"key":"a","value64":"%"}'])
    throws(() => pairsIn(utf8(`${lines[0]}\n${line}\n`)), /Line 2 is not .* Nothing was imported/, line);
});

test('an export has text as text, other bytes in base64, and leases in hex', () => {
  equal(lineOf(utf8('a'), utf8('ä "q"')), '{"key":"a","value":"ä \\"q\\""}\n');
  equal(lineOf(Uint8Array.of(0), Uint8Array.of(255, 0), '255'), '{"key64":"AA==","value64":"/wA=","lease":"ff"}\n');
});

test('any bytes come back from an export', () => {
  const pieces = [...['a', 'é', '\ufeff', '\r', '\n', '\u2028', '"', '\\', '\0', ' '].map(utf8), Buffer.of(0xff)];
  forSeeds(500, (random) => {
    const some = (min: number) =>
      Uint8Array.from(Buffer.concat(Array.from({ length: min + random.below(4) }, () => random.pick(pieces))));
    const [key, value, lease] = [some(1), some(0), random.pick(['0', '16', '7587869134217413892'])];
    const found = pairsIn(utf8(lineOf(key, value, lease)));
    deepEqual(
      found.map((pair) => [[...pair.key], [...pair.value], pair.lease !== 0n]),
      [[[...key], [...value], lease !== '0']],
    );
  });
});

test('an export escapes the characters that control a terminal', () => {
  equal(lineOf(utf8('a\u202e'), utf8('\x7f\x9b\u2028')), '{"key":"a\\u202e","value":"\\u007f\\u009b\\u2028"}\n');
});

test('an encoding error names its line', () => {
  throws(() => pairsIn(Buffer.from('\n{"key":"a","value":"café"}', 'latin1')), /line 2: invalid UTF-8/);
});

test('a file that jq has pretty-printed is read', () => {
  const pretty = lines.map((line) => JSON.stringify(JSON.parse(line), null, 2)).join('\n');
  deepEqual(read(utf8(pretty)), pairs);
  throws(() => pairsIn(utf8(pretty.slice(0, -1))), /Line 5 is not/);
});
