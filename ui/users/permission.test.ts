// Proves: different grants and names never look alike, and a key as it is shown can be typed again.
import { deepEqual, doesNotMatch, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { bytesOf } from '../api/bytes';
import { covers, type Permission, shownName, shownRange, typedRange } from './permission';

const pieces = ['', 'a', ' ', '\t', '\u00a0', '\u200b', '\ufeff', '\u3164', '*', '…', '...', ' – z', '\\x20', '键'];
const texts = [...new Set(pieces.flatMap((a) => pieces.flatMap((b) => [a + b, `${a}w/${b}`])))].filter(Boolean);
const single = (text: string): Permission => ({ type: 'READ', key: bytesOf(text), end: new Uint8Array() });
const prefix = (text: string): Permission => ({ ...single(text), end: rangeEndOfPrefix(bytesOf(text)) });

/** What a reader sees of a text in a page. */
const seen = (shown: string) =>
  shown
    .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
    .replace(/\s+/g, ' ')
    .trim();

test('no two grants look alike', () => {
  const special = [{ ...single('a'), end: bytesOf('z') }, single('all keys'), { ...single(''), ...typedRange('*') }];
  const grants = [...texts.map(single), ...texts.map(prefix), ...special];
  equal(new Set(grants.map((each) => seen(shownRange(each)))).size, grants.length);
});

test('a single key does not look like a prefix', () => {
  for (const text of texts) doesNotMatch(seen(shownRange(single(text))), /(\*|…|\.\.\.)$/);
  equal(shownRange({ type: 'READ', ...typedRange('app/w/* ') }), 'app/w/*\\x20 (this key only)');
  deepEqual([single('app/x'), prefix('配置/')].map(shownRange), ['app/x', '配置/…']);
});

test('a prefix can be granted and checked as it is shown', () => {
  for (const text of texts) {
    const shown = shownRange(prefix(text));
    deepEqual({ type: 'READ', ...typedRange(shown) }, prefix(text));
    equal(covers(prefix(text), shown.slice(0, -1)), true);
  }
});

test('no two names look alike, and ordinary ones are unchanged', () => {
  equal(new Set(texts.map((each) => seen(shownName(each)))).size, texts.length);
  deepEqual(['Ada Lovelace', '张三', 'root '].map(shownName), ['Ada Lovelace', '张三', 'root\\x20']);
});
