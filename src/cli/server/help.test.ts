// Proves: docs/reference/flags.md is up to date with the table of options.
import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { flagsPage } from './help.js';

test('docs/reference/flags.md is current (to update it, run node tools/docs/flags.js)', () => {
  equal(readFileSync(new URL('../../../docs/reference/flags.md', import.meta.url), 'utf8'), flagsPage());
});
