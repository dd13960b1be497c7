// Proves: the typed parts of a draft are all that its user has typed, and nothing of the stored value.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import { afterEdit, beforeRewrite, noTyping, typedParts } from './typing';

test('any edits leave exactly the typed characters, even if they equal their neighbors', () => {
  forSeeds(500, (random) => {
    // In the model, a typed letter is a capital.
    const some = (letters: string, countMax: number) =>
      Array.from({ length: random.below(countMax + 1) }, () => random.pick([...letters])).join('');
    let [model, typing] = [some('ab', 12), noTyping];
    for (let step = 0; step < 10; step++) {
      const start = random.below(model.length + 1);
      const [removed, inserted] = [random.below(Math.min(3, model.length - start) + 1), some('AB', 3)];
      const before = model.toLowerCase();
      model = model.slice(0, start) + inserted + model.slice(start + removed);
      // Backspace removes text that was not selected.
      const selected = inserted === '' && random.oneIn(2) ? 0 : removed;
      typing = afterEdit(typing, { before, after: model.toLowerCase(), caret: start + inserted.length, selected });
      deepEqual(typedParts(typing, model), model.match(/[AB]+/g) ?? []);
    }
  });
});

test('what was typed outlasts a rewrite of the text', () => {
  const first = afterEdit(noTyping, { before: 'stored', after: 'stored one', caret: 10, selected: 0 });
  const edit = { before: 'merged', after: 'two merged', caret: 4, selected: 0 };
  deepEqual(typedParts(afterEdit(beforeRewrite(first, 'stored one'), edit), edit.after), ['one', 'two']);
});
