// Proves: lines of transactions are split and unquoted as in etcdctl, whatever bytes they name.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { CompareCompareResult, CompareCompareTarget } from '../../../gen/api.js';
import { argumentBytes } from '../argument-bytes.js';
import { comparisonOf } from './comparison.js';
import { wordsOf } from './words.js';

test('words and quotes', () => {
  deepEqual(wordsOf(`put --lease=1 "a \\"b\\"\\t\\u00e9" 'c "d"' e`), [
    'put',
    '--lease=1',
    'a "b"\t\u00e9',
    'c "d"',
    'e',
  ]);
  const [word = ''] = wordsOf('"\\xff\\x41\\303\\251"');
  deepEqual([...argumentBytes(word)], [0xff, 0x41, 0xc3, 0xa9]);
  throws(() => wordsOf('"\\q"'), /bad verb/);
});

test('every character above ASCII stays in its word, with its own bytes', () => {
  for (const [from, to] of [
    [0x80, 0xd800],
    [0x1f000, 0x1f800],
  ] as const) {
    const all = String.fromCodePoint(...Array.from({ length: to - from }, (_, i) => from + i));
    deepEqual(
      wordsOf(all).map((word) => Buffer.from(all).equals(argumentBytes(word))),
      [true],
    );
  }
});

test('conditions', () => {
  deepEqual(comparisonOf('mod("a b") >  "7"'), {
    key: argumentBytes('a b'),
    target: CompareCompareTarget.MOD,
    result: CompareCompareResult.GREATER,
    modRevision: 7,
  });
  equal(comparisonOf('lease("a") = "ffffffffffffffff"').lease, -1n);
  throws(() => comparisonOf('mod("a") > 7'), { message: 'malformed comparison: mod("a") > 7; got mod("a") > ""' });
});
