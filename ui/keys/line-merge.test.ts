// Proves: when two changes of a text are merged, a line that only one side changed always stays.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import { mergeLines } from './line-merge';

test('changes of different lines are all kept', () => {
  forSeeds(500, (random) => {
    const base = Array.from({ length: 1 + random.below(30) }, (_, i) => {
      const line = `line ${i}`;
      // Every second line stays, so that no two changes touch.
      const owner = i % 2 === 1 ? random.pick(['me', 'them']) : '';
      return { line, owner, change: random.pick([[], [`${line}!`], [line, `after ${line}`]]) };
    });
    const by = (...who: string[]) =>
      base.flatMap(({ line, owner, change }) => (who.includes(owner) ? change : line)).join('\n');
    const found = mergeLines(by(), by('me'), by('them'));
    deepEqual([found?.conflicts, found?.text(new Set())], [[], by('me', 'them')]);
  });
});

test('somebody chooses where both changed a line', () => {
  const found = mergeLines('a\nb\n', 'a\nmine\n', 'a\n');
  ok(found);
  deepEqual(found.conflicts, [{ name: '#2', mine: 'mine', theirs: undefined }]);
  deepEqual([found.text(new Set()), found.text(new Set(['#2']))], ['a\nmine\n', 'a\n']);
});

test('the same change on both sides is made once', () => {
  const found = mergeLines('a\nb', 'a\nnew\nb', 'a\nnew\nb');
  deepEqual([found?.conflicts, found?.text(new Set())], [[], 'a\nnew\nb']);
});

test('a merge that would set a field twice is refused', () => {
  equal(mergeLines('a: 1\nb: 2', 'x: 1\na: 1\nb: 2', 'a: 1\nb: 2\nx: 2'), undefined);
});

test('two changes in one run of equal lines are not merged', () => {
  const lines = (text: string) => text.replaceAll(' ', '\n');
  equal(mergeLines(lines('0 0 0 0 0 0 1'), lines('1 0 0 0 0 0 1'), lines('0 0 1 0 0 0 1')), undefined);
});

test('a text of more than 2,000 lines is not merged', () => {
  equal(mergeLines('a', 'a\n'.repeat(2000), 'b'), undefined);
});
