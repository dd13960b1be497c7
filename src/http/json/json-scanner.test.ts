// Proves: a value ends where it ends for JSON.parse, wherever the input is cut. Faults have Go's texts.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { JsonScanner } from './json-scanner.js';

/** Returns the end of the value, its fault, or undefined if it is incomplete. */
function scan(json: string, random?: Random): number | string | undefined {
  const bytes = utf8(json);
  const scanner = new JsonScanner();
  for (let at = 0; at < bytes.length;) {
    const cut = random === undefined ? bytes.length : at + 1 + random.below(bytes.length - at);
    const end = scanner.scan(bytes, at, cut);
    if (scanner.error !== undefined) return scanner.error;
    if (end !== undefined) return end;
    at = cut;
  }
  return scanner.finish() ? bytes.length : undefined;
}

const leaves = ['0', '-1', '1.5e+3', '2E9', 'true', 'false', 'null', '""', '"a\\"\\\\"', '"\\u00fc ü"', '"]},{["'];

function drawn(random: Random, depth = 0): string {
  const space = () => random.pick(['', '', ' ', '\n\t']);
  if (depth === 5 || random.oneIn(3)) return random.pick(leaves);
  const isObject = random.oneIn(2);
  const each = () => `${space()}${isObject ? `"name"${space()}:` : ''}${space()}${drawn(random, depth + 1)}${space()}`;
  const content = Array.from({ length: random.below(4) }, each).join(',') || space();
  return isObject ? `{${content}}` : `[${content}]`;
}

function isValid(json: string): boolean {
  try {
    JSON.parse(json);
    return true;
  } catch {
    return false;
  }
}

test('agrees with JSON.parse, wherever the input is cut', () => {
  forSeeds(500, (random) => {
    const json = drawn(random);
    equal(scan(json, random), utf8(json).length, json);
    equal(scan(`${json} {`, random), utf8(json).length, 'the next value does not matter');
    const at = random.below(json.length);
    const spoiled = json.slice(0, at) + random.pick(['', '"', '}', ',', '\\', '0', 'x', '\u0001']) + json.slice(at + 1);
    const end = scan(spoiled, random);
    if (isValid(spoiled)) equal(end, utf8(spoiled.trimEnd()).length, spoiled);
    else if (typeof end === 'number') ok(isValid(new TextDecoder().decode(utf8(spoiled).subarray(0, end))), spoiled);
  });
});

test('faults have the texts of Go', () => {
  const cases: readonly [string, string][] = [
    ['x', "invalid character 'x' looking for beginning of value"],
    ['{b', "invalid character 'b' looking for beginning of object key string"],
    ['{"a"}', "invalid character '}' after object key"],
    ['{"a":1]', "invalid character ']' after object key:value pair"],
    ['[1}', "invalid character '}' after array element"],
    ['"\n', "invalid character '\\n' in string literal"],
    ['"\\x', "invalid character 'x' in string escape code"],
    ['"\\u0g', "invalid character 'g' in \\u hexadecimal character escape"],
    ['nul ', "invalid character ' ' in literal null (expecting 'l')"],
    ['-x', "invalid character 'x' in numeric literal"],
    ["'", "invalid character '\\'' looking for beginning of value"],
  ];
  for (const [json, error] of cases) equal(scan(json), error, json);
});

test('ten thousand levels are allowed, and no more', () => {
  equal(scan('['.repeat(10_000) + ']'.repeat(10_000)), 20_000);
  equal(scan('['.repeat(10_001)), "invalid character '[' exceeded max depth");
});
