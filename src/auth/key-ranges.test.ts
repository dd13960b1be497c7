// Proves: merged ranges cover a key, or a range of keys, exactly when a plain list of all keys says so.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, noBytes, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import { keyRangeOf } from './key-range.js';
import { KeyRanges } from './key-ranges.js';

const open = new Uint8Array([0]);
const letters = 'abc';
/** All keys of one to three letters, in byte order: few enough to list, and some are prefixes of others. */
const keys = [...letters]
  .flatMap((a) => [a, ...[...letters].flatMap((b) => [a + b, ...[...letters].map((c) => a + b + c)])])
  .map(utf8)
  .sort(compareBytes);

type Pair = readonly [key: Bytes, rangeEnd: Bytes];

function somePair(random: Random): Pair {
  const key = random.pick(keys);
  return [key, random.pick([noBytes, open, random.pick(keys), random.pick(keys), random.pick(keys)])];
}

/** What clients mean by a pair, said as plainly as possible. */
function holds([key, rangeEnd]: Pair, requested: Bytes): boolean {
  if (rangeEnd.length === 0) return compareBytes(requested, key) === 0;
  if (compareBytes(requested, key) < 0) return false;
  return compareBytes(rangeEnd, open) === 0 || compareBytes(requested, rangeEnd) < 0;
}

test('as a plain list of keys says', () => {
  forSeeds(20_000, (random) => {
    const granted = Array.from({ length: random.below(6) }, () => somePair(random));
    const ranges = new KeyRanges(granted.map((pair) => keyRangeOf(...pair)));
    const allowed = keys.filter((key) => granted.some((pair) => holds(pair, key)));
    for (const key of keys) equal(ranges.covers(keyRangeOf(key, noBytes)), allowed.includes(key));
    for (let i = 0; i < 20; i++) {
      const wanted = somePair(random);
      const named = keys.filter((key) => holds(wanted, key));
      if (named.some((key) => !allowed.includes(key))) equal(ranges.covers(keyRangeOf(...wanted)), false);
    }
  });
});

const k = (key: string, end = ''): Pair => [utf8(key), end === '*' ? open : utf8(end)];
const covers = (granted: readonly Pair[], wanted: Pair) =>
  new KeyRanges(granted.map((pair) => keyRangeOf(...pair))).covers(keyRangeOf(...wanted));

test('ranges that touch cover what spans them; a gap of one key does not', () => {
  equal(covers([k('a', 'c'), k('c', 'e')], k('b', 'd')), true);
  equal(covers([k('a', 'c'), k('c\0', 'e')], k('b', 'd')), false);
  equal(covers([k('a', 'c'), k('c'), k('c\0', 'e')], k('b', 'd')), true);
});

test('only an open range covers an open range', () => {
  equal(covers([k('a', 'z')], k('b', '*')), false);
  equal(covers([k('a', '*')], k('b', '*')), true);
  equal(covers([k('\0', '*')], k('a', 'z')), true);
});
