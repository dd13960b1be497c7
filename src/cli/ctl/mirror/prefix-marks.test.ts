// Proves: a probe finds a mark if and only if one of the two prefixes begins with the other.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { marksOf, probesOf } from './prefix-marks.js';

const namesUpTo = (length: number): string[] =>
  length === 0 ? [''] : ['', ...namesUpTo(length - 1).flatMap((name) => [...'a=>'].map((letter) => letter + name))];

test('marks and probes meet exactly for prefixes that overlap', () => {
  const names = namesUpTo(4);
  for (const held of names)
    for (const probed of names) {
      const isFound = probesOf(probed).some((probe) => marksOf(held).includes(probe));
      equal(isFound, held.startsWith(probed) || probed.startsWith(held), `${held} and ${probed}`);
    }
});
