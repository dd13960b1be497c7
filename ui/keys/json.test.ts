// Proves: laying out JSON changes only its white space, and agrees with `JSON.stringify`.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import type { Random } from '../../src/base/random';
import { compact, faultOf, isJson, linesOf, prettyPrint } from './json';

const strings = ['', 'a b', '"', '\\', '{', '],', ':', 'é\n', '\u2028'];

function someValue(random: Random, depth: number): unknown {
  if (depth === 0) return random.pick([null, true, -1.5e-9, 7, ...strings]);
  const items = Array.from({ length: random.below(4) }, () => someValue(random, random.below(depth)));
  return random.below(2) === 0 ? items : Object.fromEntries(items.map((item) => [random.pick(strings), item]));
}

test('both layouts are those of JSON.stringify', () => {
  forSeeds(1000, (random) => {
    const value = someValue(random, 4);
    equal(prettyPrint(JSON.stringify(value)), JSON.stringify(value, null, 2));
    equal(compact(JSON.stringify(value, null, '\t').replaceAll('\n', '\r\n')), JSON.stringify(value));
  });
});

test('numbers, escapes and the order of fields stay as they were written', () => {
  const text = '{"2":12345678901234567890,"1":1.0,"e":"\\u00e9","1":1E3}';
  equal(compact(prettyPrint(text)), text);
});

test('a string as long as the largest value stays whole', () => {
  const text = JSON.stringify({ text: 'a "b" '.repeat(190_000) });
  ok(compact(prettyPrint(text)) === text);
});

test('each line knows its path, and each token its kind', () => {
  const lines = linesOf('{"review":{"above":5},"to":["a",{}]}');
  deepEqual(
    lines.map(({ path }) => path),
    ['', 'review', 'review.above', undefined, 'to', 'to.0', 'to.1', undefined, undefined],
  );
  deepEqual(
    [2, 5].map((at) => lines[at]?.tokens.map(({ kind }) => kind)),
    [
      ['name', 'sign', 'literal'],
      ['string', 'sign'],
    ],
  );
});

test('only valid objects and arrays count as JSON', () => {
  deepEqual([' {}', '[1]\n', '1', '"a"', '{a:1}', '[1,]', '', '\ufeff{}'].filter(isJson), [' {}', '[1]\n']);
});

test('a fault is described without a copy of the text', () => {
  equal(faultOf('{"a":1}'), undefined);
  equal(faultOf('{"a":x}'), "Unexpected token 'x'");
});

test('a value that is nested too deeply gets no layout', () => {
  const nested = (depth: number) => `${'{"a":'.repeat(depth)}"[{"${'}'.repeat(depth)}`;
  deepEqual([100, 101, 20_000].map(nested).map(isJson), [true, false, false]);
});
