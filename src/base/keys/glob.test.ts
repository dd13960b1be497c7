// Proves: a pattern matches the keys that a regular expression does, without backtracking, and a bad one is rejected.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../bytes.js';
import { plainlyMatches, randomKey, randomPattern } from '../fixtures/plain-glob.js';
import { forSeeds } from '../fixtures/seeds.js';
import { Glob, prefixedGlob } from './glob.js';

function globOf(pattern: string | Uint8Array): Glob {
  const glob = Glob.parse(typeof pattern === 'string' ? utf8(pattern) : pattern);
  ok(glob instanceof Glob, String(glob));
  return glob;
}

test('examples', () => {
  const keys = ['/app/a/config', '/app//config', '/app/config', '/app/a/b/config', '/app/a/config/x', '/app/[?]'];
  const matching = (pattern: string) => keys.filter((key) => globOf(pattern).matches(utf8(key)));
  deepEqual(matching('/app/*/config'), ['/app/a/config', '/app//config']);
  deepEqual(matching('/app/**/config'), ['/app/a/config', '/app//config', '/app/a/b/config']);
  deepEqual(matching('/app/*'), ['/app/config', '/app/[?]']);
  deepEqual(matching('/*/[?]'), ['/app/[?]']);
  deepEqual(matching('**'), keys);
  equal(text(globOf('/a\\*b/c*/d').start), '/a*b/c');
  equal(globOf('/a\\*').hasWildcard, false);
  ok(globOf(Uint8Array.of(0xff, 0x2a, 0, 0x2a)).matches(Uint8Array.of(0xff, 0x80, 0, 10)));
});

test('short patterns agree with a regular expression, also under a prefix', () => {
  forSeeds(2000, (random) => {
    const [pattern, prefix] = [randomPattern(random), randomKey(random)];
    const [glob, prefixed] = [globOf(pattern), globOf(prefixedGlob(utf8(prefix), utf8(pattern)))];
    ok(text(prefixed.start).startsWith(prefix));
    for (let i = 0; i < 20; i++) {
      const key = randomKey(random);
      equal(glob.matches(utf8(key)), plainlyMatches(pattern, key), `${pattern} ${key}`);
      equal(prefixed.matches(utf8(prefix + key)), plainlyMatches(pattern, key), `${prefix} ${pattern} ${key}`);
    }
  });
});

test('a middle of any length agrees with a regular expression', () => {
  for (let length = 0; length <= 255; length++)
    forSeeds(4, (random) => {
      const middle = Array.from({ length }, () => random.pick(['a', 'b', '/']));
      const [star, changed] = [random.below(length + 1), random.below(length + 1)];
      const pattern = `x*${middle.toSpliced(star, 0, random.pick(['*', '**'])).join('')}*y`;
      for (const inner of [middle, middle.toSpliced(star, 0, 'a/'), middle.toSpliced(changed, 1, 'c')]) {
        const key = `xab${inner.join('')}by`;
        equal(globOf(pattern).matches(utf8(key)), plainlyMatches(pattern, key), `${pattern} ${key}`);
      }
    });
});

test('a pattern that would make a backtracking matcher run for ever ends on the longest key', () => {
  const key = utf8('a'.repeat(1_500_000));
  equal(globOf(`${'**a'.repeat(254)}**b*`).matches(key), false);
  equal(globOf(`${'**a'.repeat(255)}*`).matches(key), true);
});

test('only the middle has a limit, and a backslash escapes only what is special', () => {
  equal(Glob.parse(utf8(`*${'a'.repeat(256)}*`)), 'globTooLong');
  const long = 'a'.repeat(100_000);
  ok(globOf(`${long}${'*'.repeat(1_000_000)}${long}`).matches(utf8(`${long}/${long}`)));
  for (const pattern of ['a\\', 'C:\\dir\\*', '\\?']) equal(Glob.parse(utf8(pattern)), 'globBadEscape');
});
