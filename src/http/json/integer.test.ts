// Proves: integers are read exactly, in every spelling that JSON allows, and are refused beyond the limits of their
// type. Huge exponents cost nothing.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { type IntegerKind, parseInteger } from './integer.js';

test('every spelling of a whole number', () => {
  const spellings: readonly [string, bigint | undefined][] = [
    ['0', 0n],
    ['-0', 0n],
    ['1.0', 1n],
    ['1e2', 100n],
    ['1E+1', 10n],
    ['1.50e2', 150n],
    ['10e-1', 1n],
    ['0.5e1', 5n],
    ['0e999999999', 0n],
    ['1.5', undefined],
    ['15e-2', undefined],
    ['01', undefined],
    ['', undefined],
    ['-', undefined],
    [' 1', undefined],
    ['0x10', undefined],
    ['NaN', undefined],
    ['1e999999999', undefined],
    ['1e-999999999', undefined],
    [`1e${'9'.repeat(400)}`, undefined],
  ];
  for (const [spelling, value] of spellings) equal(parseInteger(spelling, 'int64'), value, spelling.slice(0, 20));
});

test('limits', () => {
  const limits: readonly [IntegerKind, bigint, bigint][] = [
    ['int64', -(2n ** 63n), 2n ** 63n - 1n],
    ['uint64', 0n, 2n ** 64n - 1n],
    ['uint32', 0n, 2n ** 32n - 1n],
    ['enum', -(2n ** 31n), 2n ** 31n - 1n],
  ];
  for (const [kind, min, max] of limits) {
    equal(parseInteger(`${min}`, kind), min);
    equal(parseInteger(`${max}`, kind), max);
    equal(parseInteger(`${min - 1n}`, kind), undefined);
    equal(parseInteger(`${max + 1n}`, kind), undefined);
  }
});

test('moving the decimal point changes nothing', () => {
  forSeeds(300, (random) => {
    const digits = `${1 + random.below(9)}${random.uint32()}`;
    const places = random.below(digits.length);
    const point = digits.length - places;
    const moved = places === 0 ? digits : `${digits.slice(0, point)}.${digits.slice(point)}e${places}`;
    equal(parseInteger(moved, 'int64'), BigInt(digits), moved);
  });
});
