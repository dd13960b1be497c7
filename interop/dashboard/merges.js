/** How two changes of one value are joined, checked without a browser: a change that only one side made always stays. */
import { deepEqual, equal } from 'node:assert/strict';
import { forSeeds } from '../../dist/base/seeds.js';
import { load } from './source.js';

const names = ['a', 'b', 'c.d', 'é"'];

function someObject(random, depth) {
  const fields = names.filter(() => random.below(3) > 0);
  return Object.fromEntries(
    fields.map((name) => [name, depth > 0 && random.below(2) === 0 ? someObject(random, depth - 1) : random.below(9)]),
  );
}

/** Changes, adds or removes fields for which `isOwn` is true. */
function changed(value, random, isOwn, path = '') {
  const result = {};
  for (const name of names) {
    const place = `${path}/${name}`;
    const old = value[name];
    if (typeof old === 'object') result[name] = changed(old, random, isOwn, place);
    else if (!isOwn(place) || random.below(2) === 0) {
      if (old !== undefined) result[name] = old;
    } else if (random.below(3) > 0) result[name] = 10 + random.below(9);
  }
  return result;
}

const sorted = (value) =>
  typeof value === 'object'
    ? Object.fromEntries(
        Object.keys(value)
          .sort()
          .map((name) => [name, sorted(value[name])]),
      )
    : value;

export const merges = {
  async 'changes of different fields are all kept'() {
    const { merged } = await load('keys/merge.ts');
    forSeeds(1000, (random) => {
      const base = someObject(random, 2);
      const owners = new Map();
      const isMine = (place) => {
        if (!owners.has(place)) owners.set(place, random.below(2) === 0);
        return owners.get(place);
      };
      const mine = changed(base, random, isMine);
      const theirs = changed(base, random, (place) => !isMine(place));
      const both = changed(base, random, () => false);
      const take = (value, path, into) => {
        for (const name of names) {
          const place = `${path}/${name}`;
          if (typeof into[name] === 'object')
            take(
              value.map((side) => side[name]),
              place,
              into[name],
            );
          else {
            const side = value[isMine(place) ? 0 : 1];
            if (side[name] === undefined) delete into[name];
            else into[name] = side[name];
          }
        }
      };
      take([mine, theirs], '', both);
      const found = merged(...[base, mine, theirs].map((value) => JSON.stringify(value)));
      deepEqual(found.clashes, []);
      deepEqual(sorted(JSON.parse(found.text(new Set()))), sorted(both));
    });
  },

  async 'somebody chooses where both changed a field, and numbers stay exact'() {
    const { merged } = await load('keys/merge.ts');
    const found = merged(
      '{"n":1,"big":12345678901234567890}',
      '{"n":2,"big":12345678901234567890}',
      '{"n":3,"big":12345678901234567890,"list":[1,{"a":2}]}',
    );
    deepEqual(found.clashes, [{ name: 'n', mine: '2', theirs: '3' }]);
    const plain = (text) => text.replace(/\s/g, '');
    equal(plain(found.text(new Set())), '{"n":2,"big":12345678901234567890,"list":[1,{"a":2}]}');
    equal(plain(found.text(new Set(['n']))), '{"n":3,"big":12345678901234567890,"list":[1,{"a":2}]}');
    equal(merged('{"a":1}', '{"a":1,"a":2}', '{"a":3}'), undefined);
    equal(merged('text', 'text 2', '{}'), undefined);
  },

  async 'fields are told apart by their names, however these are written'() {
    const { merged } = await load('keys/merge.ts');
    const dots = merged('{"a":{"b":1},"a.b":1}', '{"a":{"b":2},"a.b":2}', '{"a":{"b":3},"a.b":3}');
    deepEqual(
      dots.clashes.map(({ name }) => name),
      ['a.b', '"a.b"'],
    );
    deepEqual(JSON.parse(dots.text(new Set(['a.b']))), { a: { b: 3 }, 'a.b': 2 });
    const escapes = merged('{"é":1}', '{"é":2}', '{"\\u00e9":1,"n":1}');
    deepEqual(escapes.clashes, []);
    equal(escapes.text(new Set()).replace(/\s/g, ''), '{"é":2,"n":1}');
  },

  async 'changes of different lines are all kept, and somebody chooses where both changed one'() {
    const { mergedLines } = await load('keys/line-merge.ts');
    forSeeds(500, (random) => {
      const base = Array.from({ length: 1 + random.below(30) }, (_, i) => `line ${i}`);
      // Every second line stays, so that no two changes touch.
      const owners = base.map((_, i) => (i % 2 === 1 ? random.pick(['me', 'them']) : ''));
      const changes = base.map((line) => random.pick([[], [`${line}!`], [line, `after ${line}`]]));
      const by = (...who) => base.flatMap((line, i) => (who.includes(owners[i]) ? changes[i] : line)).join('\n');
      const { clashes, text } = mergedLines(by(), by('me'), by('them'));
      deepEqual([clashes, text(new Set())], [[], by('me', 'them')]);
    });
    equal(mergedLines('a: 1\nb: 2', 'x: 1\na: 1\nb: 2', 'a: 1\nb: 2\nx: 2'), undefined, 'no field is there twice');
    const { clashes, text } = mergedLines('a\nb\n', 'a\nmine\n', 'a\n');
    deepEqual(clashes, [{ name: '#2', mine: 'mine', theirs: undefined }]);
    deepEqual([text(new Set()), text(new Set(['#2']))], ['a\nmine\n', 'a\n']);
  },
};
