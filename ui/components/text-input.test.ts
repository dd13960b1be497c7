// Proves: no field of the dashboard is given its text on each redraw without reporting each keystroke.
import { deepEqual, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

test('a field with a value has onInput', () => {
  const fields = readdirSync('ui', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.tsx'))
    .flatMap((file) => readFileSync(`ui/${file}`, 'utf8').match(/<(input|textarea)\s.*?\/>/gs) ?? []);
  ok(fields.length > 5);
  deepEqual(
    fields.filter((field) => /\svalue=/.test(field) && !/\sonInput=/.test(field)),
    [],
  );
});
