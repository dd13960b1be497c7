// Proves: a tab is cleared exactly when its user changes, or may no longer read something.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { losesAccess } from './lost-access';

const letters = ['', 'a', 'b', 'c', '\xff'];

/** Bit `i` grants the keys from letter `i` to the next. */
function rightsOf(bits: number, user = 'ada', isRoot = false) {
  const has = (i: number) => i >= 0 && ((bits >> i) & 1) === 1;
  const readable = letters.flatMap((letter, i) => {
    const end = letters.find((_, j) => j > i && !has(j));
    return has(i) && !has(i - 1) ? { start: btoa(letter), end: end === undefined ? null : btoa(end) } : [];
  });
  return { user, isRoot, readable };
}

test('losing any range counts, and gaining one does not', () => {
  for (let before = 0; before < 32; before++)
    for (let after = 0; after < 32; after++)
      equal(losesAccess(rightsOf(before), rightsOf(after)), (before & ~after) !== 0, `${before} to ${after}`);
});

test('another user and a lost root role count', () => {
  equal(losesAccess(rightsOf(1), rightsOf(31, 'root', true)), true);
  equal(losesAccess(rightsOf(31, 'ada', true), rightsOf(31)), true);
  equal(losesAccess(rightsOf(31, '', true), rightsOf(31)), true);
  equal(losesAccess(rightsOf(31, '', true), rightsOf(31, 'root', true)), false);
});
