// Proves: patterns find what JavaScript's expressions find, and stay fast on those that make JavaScript backtrack.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import Module from 'node:module';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { expandedLength } from './expanded-length.js';
import { compilePattern, literalPattern } from './pattern.js';

function compiled(text: string) {
  const found = compilePattern(text);
  if (!found.ok) throw new Error(`${text}: ${found.error}`);
  return found.pattern;
}

const isIn = (pattern: string, key: string) => compiled(pattern).matches(utf8(key));

test('any pattern finds the same as in JavaScript', () => {
  forSeeds(2000, (random) => {
    const text = somePattern(random, 3);
    const found = compilePattern(text);
    // Deeply nested repetitions can exceed the size limit.
    if (!found.ok) return match(found.error, /^it is too long/);
    // In Node 26, `$` misses a match that ends with a surrogate pair.
    const theirs = new RegExp(text.replaceAll('$', '(?![^])'), 'u');
    for (let i = 0; i < 20; i++) {
      const key = Array.from({ length: random.below(7) }, () => random.pick([...'aabb/é1-€😀\n\x05'])).join('');
      equal(found.pattern.matches(utf8(key)), theirs.test(key), `/${text}/ in '${key}'`);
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
  equal(isIn('(a|b)*a(a|b){20}c', 'abbab'.repeat(2000)), false);
  equal(isIn('(a|b)*a(a|b){20}c', `${'abbab'.repeat(2000)}a${'b'.repeat(20)}c`), true);
});

test('keys that are not text can be searched', () => {
  equal(compiled('\\xff\\x00$').matches(Uint8Array.of(1, 0xff, 0)), true);
  const found = literalPattern(Uint8Array.of(0xff, 0x2e));
  equal(found.matches(Uint8Array.of(1, 0xff, 0x2e, 2)), true);
  equal(found.matches(Uint8Array.of(1, 0xff, 2)), false);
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
    ['^\\x80.\\x9f$', '80ff9f', true],
    ['^\\\\xff.$', '5c786666c3a9', true],
  ];
  for (const [text, hex, expected] of cases)
    equal(compiled(text).matches(Uint8Array.from(Buffer.from(hex, 'hex'))), expected, `/${text}/ in ${hex}`);
});

test('a pattern that is invalid, or slow to compile, says why', () => {
  const group = `(?:${'ab'.repeat(400)})`;
  const invalid: readonly (readonly [string, RegExp])[] = [
    ['(a', /^missing closing \)/],
    ['(a)\\1', /invalid escape sequence/],
    ['(?=a)', /unsupported Perl syntax/],
    ['\\pL', /invalid escape sequence/],
    ['(?si)a', /flag i/],
    ['[\\x80-é]', /outside ASCII/],
    ['a{10000}', /invalid repeat count/],
    ['('.repeat(100_000), /too long/],
    ['(a{40}){40}', /invalid repeat count/],
    ['((a{999}){999}){999}', /too long/],
    [`${group}{1000}`, /too long/],
    [`(${group}{1,10}){10,}`, /too long/],
    [`${group}\\Q\\E{10}\\Q\\E{10}`, /too long/],
    [`${group}(?s){1000}`, /too long/],
    [`${group}*\\Q\\E{1000}`, /too long/],
    ['(ab|cd|ef|gh){999}', /too long/],
    ['(()()()()()()){1000}', /too long/],
    ['a{1000}'.repeat(100), /too long/],
  ];
  for (const [text, error] of invalid) {
    const found = compilePattern(text);
    match(found.ok ? 'no error' : found.error, error, text);
  }
  const uuid = [8, 4, 4, 4, 12].map((count) => `[0-9a-f]{${count}}`).join('-');
  equal(isIn(`^(\\d{1,3}\\.){3}\\d{1,3}/${uuid}\\(?i`, '10.0.0.1/123e4567-e89b-12d3-a456-426614174000i'), true);
});

test('a repetition counts only for what it repeats', () => {
  const uuid = [8, 4, 4, 4, 12].map((count) => `([0-9a-f]){${count}}`).join('-');
  equal(isIn(uuid, '123e4567-e89b-12d3-a456-426614174000'), true);
  equal(isIn('^/registry/pods/([a-z0-9-]{1,63}/){2}[a-z0-9.-]{1,253}$', '/registry/pods/a/b/c'), true);
  equal(isIn('^/users/[\\x{3040}-\\x{3096}]+\\x{3041}$', '/users/あぁ'), true);
  equal(isIn('^/sessions/[^/]+/.{1000}', `/sessions/a/${'b'.repeat(1000)}`), true);
});

test('no quoted or bracketed parenthesis hides the size of a group', () => {
  const pieces = String.raw`( ) ( ) [ [ ] ] ^ - - + 😀 [:alpha:] \d \ \x2b \x{2b} \53 \Q \E (?s) {2} {02} ?`.split(' ');
  const patternWith = (noise: string) => `(${'a'.repeat(50)}${noise}){20}`;
  forSeeds(5000, (random) => {
    const text = patternWith(Array.from({ length: 1 + random.below(7) }, () => random.pick(pieces)).join(''));
    const found = compilePattern(text);
    ok(!found.ok || found.pattern.stepsPerByte <= 2 * expandedLength(text), text);
  });
  for (const noise of ['[(]', '[](]', '[^](]', '[\\d-[:alpha:](]', '[+-[:alpha:]', '[+-\\x2b-[:alpha:](]', '\\Q(\\E'])
    ok(compiled(patternWith(noise)).stepsPerByte <= expandedLength(patternWith(noise)), noise);
});

test('neither a count that is literal text nor an overflow hides the size of a pattern', () => {
  equal(expandedLength('a{0999}'), 7);
  for (const start of [`a${'{0999}'.repeat(103)}`, `${'('.repeat(220)}a${'){999}){0}'.repeat(110)}`])
    ok(expandedLength(`${start}(${'()'.repeat(183)}){1000}`) > 100_000);
});

test('a search fails, and does not throw, if RE2 cannot be loaded', (t) => {
  t.mock.method(Module.prototype, 'require', () => {
    throw new Error("Cannot find module 're2js'");
  });
  deepEqual(compilePattern('a'), { ok: false, error: "Cannot find module 're2js'" });
});
