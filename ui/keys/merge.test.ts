// Proves: when two changes of a JSON value are merged, a change that only one side made always stays.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import type { Random } from '../../src/base/random';
import { type Merge, merged } from './merge';

type Fields = { [name: string]: number | Fields };
const names = ['a', 'b', 'c.d', 'é"'];

function someObject(random: Random, depth: number): Fields {
  const fields = names.filter(() => random.below(3) > 0);
  return Object.fromEntries(
    fields.map((name) => [name, depth > 0 && random.below(2) === 0 ? someObject(random, depth - 1) : random.below(9)]),
  );
}

/** Each number or missing field may be changed, added or removed by one side. `both` has the changes of both. */
function changesOf(base: Fields, random: Random): Record<'mine' | 'theirs' | 'both', Fields> {
  const sides: Record<'mine' | 'theirs' | 'both', Fields> = { mine: {}, theirs: {}, both: {} };
  for (const name of names) {
    const old = base[name];
    const inner = typeof old === 'object' ? changesOf(old, random) : undefined;
    const owner = random.pick(['mine', 'theirs']);
    const changed = random.pick([old, undefined, 10 + random.below(9), 10 + random.below(9)]);
    for (const side of ['mine', 'theirs', 'both'] as const) {
      const value = inner?.[side] ?? (side === owner || side === 'both' ? changed : old);
      if (value !== undefined) sides[side][name] = value;
    }
  }
  return sides;
}

function mergeOf(base: string, mine: string, theirs: string): Merge {
  const merge = merged(base, mine, theirs);
  ok(merge);
  return merge;
}

const plain = (text: string) => text.replace(/\s/g, '');

test('changes of different fields are all kept', () => {
  forSeeds(1000, (random) => {
    const base = someObject(random, 2);
    const { mine, theirs, both } = changesOf(base, random);
    const found = mergeOf(JSON.stringify(base), JSON.stringify(mine), JSON.stringify(theirs));
    deepEqual(found.conflicts, []);
    deepEqual(JSON.parse(found.text(new Set())), both);
  });
});

test('somebody chooses where both changed a field, and numbers stay exact', () => {
  const found = mergeOf(
    '{"n":1,"big":12345678901234567890}',
    '{"n":2,"big":12345678901234567890}',
    '{"n":3,"big":12345678901234567890,"list":[1,{"a":2}]}',
  );
  deepEqual(found.conflicts, [{ name: 'n', mine: '2', theirs: '3' }]);
  equal(plain(found.text(new Set())), '{"n":2,"big":12345678901234567890,"list":[1,{"a":2}]}');
  equal(plain(found.text(new Set(['n']))), '{"n":3,"big":12345678901234567890,"list":[1,{"a":2}]}');
});

test('a field that one side removed and the other changed is a conflict', () => {
  const found = mergeOf('{"a":1,"b":1}', '{"b":1}', '{"a":2,"b":1}');
  deepEqual(found.conflicts, [{ name: 'a', mine: undefined, theirs: '2' }]);
  deepEqual([plain(found.text(new Set())), plain(found.text(new Set(['a'])))], ['{"b":1}', '{"a":2,"b":1}']);
});

test('a list is one field, and the same change on both sides is no conflict', () => {
  const found = mergeOf('{"l":[[1]],"n":1}', '{"l":[[1], 2],"n":2}', '{"l":[0, [1]],"n":2}');
  deepEqual(found.conflicts, [{ name: 'l', mine: '[[1],2]', theirs: '[0,[1]]' }]);
});

test('only objects that name each field once are merged', () => {
  equal(merged('{"a":1}', '{"a":1,"a":2}', '{"a":3}'), undefined);
  equal(merged('text', 'text 2', '{}'), undefined);
  equal(merged('[1]', '[2]', '[3]'), undefined);
});

test('fields are told apart by their names, however these are written', () => {
  const dots = mergeOf('{"a":{"b":1},"a.b":1}', '{"a":{"b":2},"a.b":2}', '{"a":{"b":3},"a.b":3}');
  deepEqual(
    dots.conflicts.map(({ name }) => name),
    ['a.b', '"a.b"'],
  );
  deepEqual(JSON.parse(dots.text(new Set(['a.b']))), { a: { b: 3 }, 'a.b': 2 });
  const escapes = mergeOf('{"é":1}', '{"é":2}', '{"\\u00e9":1,"n":1}');
  deepEqual(escapes.conflicts, []);
  equal(plain(escapes.text(new Set())), '{"é":2,"n":1}');
});
