// Proves: a JSON file is read whole, or rejected with the line of the mistake and without its values.
import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../fixtures/seeds.js';
import type { Random } from '../random.js';
import { readJson } from './json-file.js';

const names = ['a', 'b', '":', '{', '}', '\\', '__proto__'];

function tree(random: Random, depth: number): unknown {
  if (depth === 0) return random.pick([...names, 1, null]);
  if (random.oneIn(3)) return [tree(random, depth - 1), tree(random, depth - 1)];
  const fields = random.shuffle([...names]).slice(0, 1 + random.below(3));
  return Object.fromEntries(fields.map((name) => [name, tree(random, random.below(depth))]));
}

test('valid JSON is read as it is, and a field that is repeated at any depth is rejected', () => {
  forSeeds(300, (random) => {
    const text = JSON.stringify({ root: tree(random, 4) }, null, 1);
    deepEqual(readJson(text), JSON.parse(text));
    const lines = text.split('\n');
    const fields = lines.flatMap((line, at) => {
      const name = /^ *("(?:[^"\\]|\\.)*"):/.exec(line)?.[1];
      return name === undefined ? [] : [{ name, at }];
    });
    const { name, at } = random.pick(fields);
    lines.splice(at, 0, `${name}: 0,`);
    throws(() => readJson(lines.join(random.pick(['\n', '\r\n']))), { line: at + 2, reason: /is repeated/ });
  });
  throws(() => readJson('{"a": 1, "\\u0061": 2}'), /"a" is repeated/);
});

test('a syntax error names its line, and quotes nothing', () => {
  forSeeds(300, (random) => {
    const lines = JSON.stringify({ root: tree(random, 3) }, null, 1).split('\n');
    const at = random.below(lines.length + 1);
    lines.splice(at, 0, random.pick(['secret', '// secret', "'secret'", '\u00a0secret']));
    throws(() => readJson(lines.join('\n')), { line: at + 1, reason: /^(?!.*secret)it is not valid JSON: \w/ });
  });
  throws(() => readJson('{\n"a": ['), { line: 2 });
});
