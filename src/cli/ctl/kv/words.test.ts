// Proves: lines of transactions are split and unquoted as in etcdctl, whatever bytes they name.

import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../../base/fixtures/seeds.js';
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
  throws(() => wordsOf('"\\q"'), /column 1 has an invalid escape/);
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
  deepEqual(comparisonOf('val(`a"b`) = `\\n`'), comparisonOf('val("a\\"b") = "\\\\n"'));
  equal(comparisonOf('lease("a") = "ffffffffffffffff"').lease, -1n);
  throws(() => comparisonOf('mod("a") > 7'), { message: 'malformed comparison: mod("a") > 7; got mod("a") > ""' });
});

test('a line is rejected, or its words spell all of it', () => {
  let accepted = 0;
  forSeeds(2000, (random) => {
    const line = Array.from({ length: random.below(9) }, () => random.pick([...`"'  ab{:`])).join('');
    let words: string[];
    try {
      words = wordsOf(line);
    } catch (cause) {
      return ok(/column \d+/.test(String(cause)), line);
    }
    accepted++;
    const spellings = words.map((word) => word.replace('{', '\\{').replaceAll(/(?<!\\)\{/g, '\\{'));
    const pattern = spellings.map((word) => `(?:"${word}"|'${word}'|${word})`).join(' +');
    ok(new RegExp(`^ *${pattern} *$`).test(line), `${line} became ${JSON.stringify(words)}`);
  });
  ok(accepted > 500);
});

test('any quoted value is one word', () => {
  forSeeds(500, (random) => {
    const value = Array.from({ length: random.below(9) }, () => random.pick([...`"' \\\n\t{é\u2028`])).join('');
    deepEqual(wordsOf(`put k ${JSON.stringify(value)}`), ['put', 'k', value]);
  });
});

test('nothing may follow a condition, and its number must fit', () => {
  for (const rest of [' && val("b") = "2"', 'x"', '"', ' # note', ';', ' "2"'])
    throws(() => comparisonOf(`val("a") = "1"${rest}`), /text follows the value/);
  throws(() => comparisonOf('mod("a") > "18446744073709551616"'), /invalid txn compare/);
});
