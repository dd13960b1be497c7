// Proves: a difference names the lines that changed, and no others, also where names or lines repeat.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import { diffLines } from './line-diff';

test('a name that repeats', () => {
  const { changes, replaced } = diffLines('db:\n  port: 1\nweb:\n  port: 2', 'db:\n  port: 1\nweb:\n  port: 3');
  deepEqual(changes, [{ path: 'port', was: '2', is: '3', line: 3 }]);
  deepEqual([...replaced], [[3, '2']]);
});

test('each line is either kept or listed, and different texts have a difference', () => {
  forSeeds(1000, (random) => {
    const some = () => Array.from({ length: 1 + random.below(6) }, () => random.pick(['a: 1', 'a: 2', 'a=1', 'b', '']));
    const [old, fresh] = [some(), some()];
    const { changes, origins } = diffLines(old.join('\n'), fresh.join('\n'));
    const added = changes.filter(({ is }) => is !== undefined).map(({ line }) => line);
    for (const [at, line] of fresh.entries()) equal(old[origins[at] ?? -1], added.includes(at) ? undefined : line);
    equal(changes.filter(({ was }) => was !== undefined).length, old.length - (fresh.length - added.length));
    equal(changes.length === 0, old.join('\n') === fresh.join('\n'));
  });
});

test('texts with too many differences count as replaced', () => {
  const lines = Array.from({ length: 5000 }, (_, i) => `line ${i}`);
  equal(diffLines(lines.join('\n'), lines.toReversed().join('\n')).changes.length, 10_000);
});
