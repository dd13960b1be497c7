// Proves: an import file reads the same as lines or as an array, however it is indented, and an error names its line.
import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { text } from '../../../base/bytes.js';
import { PairReader } from './pair-file.js';

function read(file: string) {
  const reader = new PairReader();
  const pairs = file.split('\n').flatMap((line) => [...reader.add(line)]);
  reader.end();
  return pairs.map(({ key, value }) => ({ key: text(key), value: text(value) }));
}

const pairs = [
  { key: 'a}', value: '{"x":["\\"]}' },
  { key: '键', value: '' },
];

test('lines, arrays and pretty-printed objects give the same pairs', () => {
  for (const indent of [0, 2]) {
    deepEqual(read(JSON.stringify(pairs, null, indent)), pairs);
    deepEqual(read(pairs.map((pair) => JSON.stringify(pair, null, indent)).join('\n')), pairs);
  }
  deepEqual(read('\ufeff[ ]\n'), []);
});

test('a truncated array, a stray word and a wrong element are refused with their line', () => {
  const good = JSON.stringify(pairs[1]);
  throws(() => read(`\n[${good},\n`), { line: 2 });
  throws(() => read(`[${good},\n1]`), { line: 2 });
  throws(() => read(`[\n${good},\n{"key":"a"}\n]`), { line: 3 });
  throws(() => read(`${good}\n{"key":"a\n${good}`), { line: 2 });
});
