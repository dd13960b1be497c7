// Proves: an import file reads the same as lines or as an array, however it is indented, and an error names its line.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { text } from '../../../base/bytes.js';
import { omissionOf, PairReader } from './pair-file.js';

function read(file: string) {
  const reader = new PairReader();
  const pairs = file.split('\n').flatMap((line) => [...reader.add(line)]);
  reader.end();
  return pairs.map(({ key, value }) => ({ key: text(key), value: text(value) }));
}

const header = { revision: 2 };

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
  equal(pair?.lease, 0xe12n);
});

test('the pairs of a response are strict base64, whatever fields they have left', () => {
  const pair = { key: btoa('/app/greeting'), value: btoa('hello') };
  const dated = { ...pair, mod_revision: 2 };
  for (const dump of [{ header, kvs: [pair] }, { kvs: [dated] }, dated])
    deepEqual(read(JSON.stringify(dump)), [{ key: '/app/greeting', value: 'hello' }]);
  for (const value of ['good morning', 'yes', 'on', 'aGVsbG8', 'aGVs\nbG8=', 'abd='])
    for (const record of [
      { header, kvs: [{ ...pair, value }] },
      { ...pair, value, mod_revision: 2 },
      { key: 'a', value64: value },
    ])
      throws(() => read(JSON.stringify(record)), { reason: /the value is not valid base64/ }, value);
});

test('pairs that nothing marks as a dump are not decoded, although they are valid base64', () => {
  const pair = { key: '/app/tls', value: 'true' };
  const dumped = { key: 'YQ==', mod_revision: 2 };
  for (const record of [{ kvs: [pair] }, { header: {}, kvs: [pair] }, { header: null, kvs: [dumped, pair] }])
    throws(() => read(JSON.stringify(record)), { reason: /cannot tell whether "kvs" is in base64/ });
});

test('only a file without any field for a value lacks values', () => {
  const lacksValues = (...records: object[]) => {
    const reader = new PairReader();
    for (const record of records) Array.from(reader.add(JSON.stringify(record)));
    return reader.lacksValues;
  };
  const [bare, full] = [
    { header, kvs: [{ key: 'YQ==' }] },
    { header, kvs: [{ key: 'YQ==', value: 'YQ==' }] },
  ];
  deepEqual(
    [
      lacksValues(bare, bare),
      lacksValues(),
      lacksValues({ key: 'a', value: '' }),
      lacksValues(bare, full),
      lacksValues(full, bare),
    ],
    [true, false, false, false, false],
  );
});

test('the key of a lock is never imported, although JSON rounds its lease', () => {
  const omissionsOf = (line: string) => [...new PairReader().add(line)].map((pair) => omissionOf(pair, true));
  const dump = (key: string) => `{"kvs":[{"mod_revision":2,"key":"${btoa(key)}","lease":${0x694d9e63a1b2c3d5n}}]}`;
  deepEqual([dump('jobs/694d9e63a1b2c3d5'), dump('jobs/42')].flatMap(omissionsOf), ['leased', undefined]);
});
