// Proves: an import file reads the same as lines or as an array, however it is indented, and an error names its line.
import { deepEqual, equal, throws } from 'node:assert/strict';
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

test('a record is rejected with its cause if a part of it would be dropped', () => {
  for (const [record, reason] of [
    ['{"key":"a","value":"1","key":"b"}', /"key" is repeated/],
    ['{"key":"a","value":"1","ttl":60}', /"ttl" is unknown/],
    ['{"key":"a","value":"1","value64":"Mg=="}', /both "value" and "value64"/],
    ['{"key":"a","value":"\\ud800"}', /not valid Unicode/],
    ['{"key":"a","value64":"!"}', /not valid base64/],
    ['{"header":{},"responses":[]}', /"responses" is unknown/],
    ['{"header":{},\n"kvs":[],\n"kvs":[]}', /^line 4: .*"kvs" is repeated/],
  ] as const)
    throws(() => read(`\n${record}`), { line: 2, reason });
});

test('a lease whose ID looks like a zero with an exponent is a lease', () => {
  const [pair] = new PairReader().add('{"key":"a","value":"","lease":"0000000000000e12"}');
  equal(pair?.hasLease, true);
});
