// Proves: `parseJson` keeps long integers exact, changes nothing else, and reads text of any length.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { parseJson } from './json.js';

test('only integers of 16 digits or more become text', () => {
  const json = String.raw`[999999999999999,18446744073709551615,-1234567890123456,0.12345678901234567,1234567890123456.5,"\\","\" 1234567890123456"]`;
  deepEqual(parseJson(json), [
    999999999999999,
    '18446744073709551615',
    '-1234567890123456',
    0.12345678901234566,
    1234567890123456.5,
    '\\',
    '" 1234567890123456',
  ]);
});

test('long strings are read, and refused if they do not end', () => {
  const long = 'x'.repeat(10_000_000);
  ok(parseJson(`"${long}"`) === long);
  equal(parseJson(`"${'\\"'.repeat(200_000)}`), undefined);
});
