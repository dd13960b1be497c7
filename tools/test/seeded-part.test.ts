// Proves: a part is a fifth of the cases, the same for the same seed, and a few seeds reach every case.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { seededPart } from './seeded-part.ts';

const cases = Array.from({ length: 11 }, (_, at) => at);

test('a seed chooses a fifth, rounded up, in the order of the cases', () => {
  const part = seededPart(cases, '7');
  equal(part.length, 3);
  deepEqual(
    part,
    part.toSorted((a, b) => a - b),
  );
  deepEqual(seededPart(cases, '7'), part);
  deepEqual(seededPart(['only'], '7'), ['only']);
});

test('other seeds choose other cases', () => {
  deepEqual(new Set(cases.flatMap((seed) => seededPart(cases, `${seed}`))), new Set(cases));
});
