// Proves: durations, integers and quoted text are parsed and printed as in Go.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../bytes.js';
import { parseDurationMs, parseInteger, printBytes, printDuration, quote, quoteBytes } from './go-text.js';

test('durations', () => {
  const cases: readonly (readonly [string, number | undefined])[] = [
    ['0', 0],
    ['1m30s', 90_000],
    ['-1.5h', -5_400_000],
    ['100ms', 100],
    ['1us', 0.001],
    ['1\u00b5s', 0.001],
    ['.5s', 500],
    ['1.s', 1000],
    ['5', undefined],
    ['', undefined],
    ['-', undefined],
    ['s', undefined],
    ['1d', undefined],
    ['1s ', undefined],
    ['10000000h', undefined],
  ];
  for (const [text, ms] of cases) equal(parseDurationMs(text), ms, text);
});

test('durations print as in Go', () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0s'],
    [7_200_000, '2h0m0s'],
    [90_000, '1m30s'],
    [60_000, '1m0s'],
    [1500, '1.5s'],
    [0.0015, '1.5\u00b5s'],
    [100, '100ms'],
    [-5000, '-5s'],
  ];
  for (const [ms, text] of cases) equal(printDuration(ms), text);
});

test('integers accept base prefixes and underscores', () => {
  const range = { min: -(2n ** 63n), max: 2n ** 63n - 1n };
  const read = (text: string) => {
    const result = parseInteger(text, range);
    return result.ok ? result.value : result.why;
  };
  deepEqual(['0x10', '1_000', '010', '0o17', '0b11', '-5', '+5'].map(read), [16, 1000, 8, 15, 3, -5, 5]);
  deepEqual(
    ['', '1.5', '08', '1__0', '_1', '0x', 'abc'].map(read),
    Array.from({ length: 7 }, () => 'parse error'),
  );
  equal(read('9223372036854775808'), 'value out of range');
  deepEqual(parseInteger('+5', { min: 0n, max: 9n }), { ok: false, why: 'parse error' });
});

test('quote', () => equal(quote('a"b\\\n\u0001'), '"a\\"b\\\\\\n\\x01"'));

test('quoted text keeps what can be read, and bytes that are no text', () => {
  equal(quote('é\u200b\u{e0001}'), '"é\\u200b\\U000e0001"');
  const bytes = Uint8Array.of(0xff, 0x41, 0xc3, 0xa9, 0xe2, 0x82);
  equal(quoteBytes(bytes), '"\\xffAé\\xe2\\x82"');
});

test('a character is quoted the same way between invalid bytes as in a text', () => {
  const codes = [...Array(0x900).keys(), 0x200b, 0x2028, 0xfeff, 0xfffd, 0x1f600, 0xe0001, 0x10ffff];
  for (const chars of [...codes.map((code) => String.fromCodePoint(code)), '\x01é\u200b'.repeat(5000)])
    equal(quoteBytes(Uint8Array.of(0x80, ...utf8(chars), 0xf0)), `"\\x80${quote(chars).slice(1, -1)}\\xf0"`);
});

test('sizes print as in Go, which rounds half to even', () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0 B'],
    [999, '999 B'],
    [1000, '1.0 kB'],
    [9_949_999, '9.9 MB'],
    [9_950_000, '10 MB'],
    [10_500_000, '10 MB'],
    [11_500_000, '12 MB'],
    [12_500_000, '12 MB'],
    [82_854_982, '83 MB'],
  ];
  for (const [bytes, text] of cases) equal(printBytes(bytes), text);
});
