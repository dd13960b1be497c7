// Proves: patterns find what JavaScript's expressions find, and stay fast on those that make JavaScript backtrack.
import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import type { Random } from '../../../base/random.js';
import { compilePattern, literalPattern } from './pattern.js';

function compiled(text: string) {
  const found = compilePattern(text);
  if (!found.ok) throw new Error(`${text}: ${found.error}`);
  return found.pattern;
}

const noPause = { left: Number.POSITIVE_INFINITY };
const isIn = (pattern: string, key: string) => compiled(pattern).matches(utf8(key), noPause);

test('any pattern finds the same as in JavaScript', () => {
  forSeeds(2000, (random) => {
    const text = somePattern(random, 3);
    const found = compilePattern(text);
    // Deeply nested repetitions can exceed the size limit.
    if (!found.ok) return equal(found.error, 'it is too long');
    // In Node 26, `$` misses a match that ends with a surrogate pair.
    const theirs = new RegExp(text.replaceAll('$', '(?![^])'), 'u');
    for (let i = 0; i < 20; i++) {
      const key = Array.from({ length: random.below(7) }, () => random.pick([...'aabb/é1-€😀\n\x05'])).join('');
      equal(found.pattern.matches(utf8(key), noPause), theirs.test(key), `/${text}/ in '${key}'`);
    }
  });
});

const choices = ['[\\x00-\\x1f]', '[^\\x00-/]', '[^é]', '[à-€]', '[^à-€]', '[\\D]', '[^\\W]', '[a-]', '\\S'];

function somePattern(random: Random, depth: number): string {
  const part = () => {
    if (depth > 0 && random.below(3) === 0) return `(${somePattern(random, depth - 1)})`;
    return random.pick(['a', 'b', '/', 'é', '.', '[ab]', '[^a/]', '[é1]', '\\d', '\\D', '\\w', '\\/', ...choices]);
  };
  const row = () => {
    const parts = Array.from(
      { length: random.below(4) },
      () => part() + random.pick(['', '', '*', '+', '?', '{2}', '{0,2}', '*?', '+?', '??', '{2}?', '{1,}?']),
    );
    return `${random.pick(['', '', '', '^'])}${parts.join('')}${random.pick(['', '', '', '$'])}`;
  };
  return Array.from({ length: 1 + random.below(2) }, row).join('|');
}

test('what takes JavaScript for ever is read once', () => {
  const key = `${'a'.repeat(100_000)}!`;
  equal(isIn('(a+)+b', key), false);
  equal(isIn('^(a|aa)+$', key), false);
  // This one has more states than are kept.
  equal(isIn('(a|b)*a(a|b){20}c', 'abbab'.repeat(2000)), false);
  equal(isIn('(a|b)*a(a|b){20}c', `${'abbab'.repeat(2000)}a${'b'.repeat(20)}c`), true);
});

test('a search that pauses within a key finds the same, also if that key is gone when it goes on', () => {
  forSeeds(300, (random) => {
    const pattern = compiled('(a|b)*a(a|b){5}c');
    const keys = Array.from({ length: 4 }, () => Array.from({ length: 30 }, () => random.pick([...'aabbc'])).join(''));
    for (const key of keys) {
      const isLeft = random.below(3) === 0;
      let found = pattern.matches(utf8(key), { left: 1 });
      while (found === undefined && !isLeft) found = pattern.matches(utf8(key), { left: 1 });
      equal(found ?? /a[ab]{5}c/.test(key), /a[ab]{5}c/.test(key));
    }
  });
});

test('keys that are not text can be searched', () => {
  equal(compiled('\\xff\\x00$').matches(Uint8Array.of(1, 0xff, 0), noPause), true);
  const found = literalPattern(Uint8Array.of(0xff, 0x2e));
  equal(found.ok && found.pattern.matches(Uint8Array.of(1, 0xff, 0x2e, 2), noPause), true);
  equal(found.ok && found.pattern.matches(Uint8Array.of(1, 0xff, 2), noPause), false);
});

test('a byte that is no part of a letter counts as one letter, and ranges of bytes are bytes', () => {
  const cases: readonly (readonly [string, string, boolean])[] = [
    ['^a.z$', '61ff7a', true],
    ['^a..z$', '61e2827a', true],
    ['^[^/]+$', 'c361', true],
    ['..', 'e282ac', false],
    ['^...$', 'eda080', true],
    ['[\\x80-\\xff]', 'c3a9', true],
    ['[\\x80-\\xff]', '2d', false],
    ['^[\\x70-\\x90]+$', '707f8090', true],
    ['[^\\x00-\\x7f]', '61ff', true],
    ['[^\\x80-\\xff]', 'c3a9ff', false],
    ['^[^\\xff]+$', '61fec3a9', true],
    ['[^\\xff]', 'ff', false],
    ['^[[:upper:][:digit:]]+$', '4131', true],
    ['[[:^alpha:]]', '41', false],
    ['\\012', '0a', true],
  ];
  for (const [text, hex, expected] of cases)
    equal(compiled(text).matches(Uint8Array.from(Buffer.from(hex, 'hex')), noPause), expected, `/${text}/ in ${hex}`);
});

test('a long key is read in several turns, even if it leads to no new state', () => {
  const [pattern, key] = [compiled('€b$'), utf8(`${'€'.repeat(100_000)}b`)];
  let turns = 1;
  while (pattern.matches(key, { left: 500 }) === undefined) turns++;
  ok(turns > 5, `${turns} turns`);
  equal(pattern.matches(key, noPause), true);
});

test('a pattern that is not a supported escape says why', () => {
  const invalid: readonly (readonly [string, RegExp])[] = [
    ['(a', /unmatched \(/],
    ['a)', /unmatched \)/],
    ['*', /nothing before \*/],
    ['[a', /it ends unexpectedly: expected \]/],
    ['a\\', /a letter after/],
    ['\\b', /\\b is not a supported escape/],
    ['(a)\\1', /\\1 is not a supported escape/],
    ['(?=a)', /only supported as \(\?:/],
    ['a{3,2}', /has a maximum below its minimum/],
    ['[z-a]', /z-a is not a range/],
    ['a**', /nothing before \*/],
    ['a++', /nothing before \+/],
    ['{2}', /nothing before \{2\}/],
    ['[a-\\d]', /is not a range/],
    ['[\\x80-é]', /is not a range/],
    ['[[:letter:]]', /is not a supported character class/],
    ['a{10000}', /too long/],
    [`a{1,${'9'.repeat(400)}}`, /too long/],
    ['('.repeat(100_000), /nested groups/],
    ['\\xzz', /not a byte/],
    ['((a{999}){999}){999}', /too long/],
  ];
  for (const [text, error] of invalid) {
    const found = compilePattern(text);
    match(found.ok ? 'no fault' : found.error, error, text);
  }
});
