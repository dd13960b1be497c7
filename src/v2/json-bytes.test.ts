// Proves: JSON that is written as bytes is the same as that of `jsonText`.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, text, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { jsonText } from '../base/text/json.js';
import { writeInteger } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';
import { escapeBytesMax, escapeJson, unescapeJson, writeString } from './json-bytes.js';

const words = [
  '10.0.0.7:8080',
  '{"a":"b\\n"}',
  '<a&b>',
  'zürich',
  '配置',
  '\u{1f600}',
  '\ufeff',
  '\u2027\u2028\u2029\u202a',
];

test('values, with any bytes in them', () => {
  forSeeds(2000, (random) => {
    const piece = () => (random.oneIn(3) ? Uint8Array.of(random.below(256)) : utf8(random.pick(words)));
    const value = concatBytes(Array.from({ length: random.below(5) }, piece));
    const json = escapeJson(value);
    equal(`"${text(json.bytes.subarray(json.start, json.end))}"`, jsonText(text(value)));
    equal(unescapeJson(json), text(value));
    const out = new Writer(0);
    writeString(out, text(value));
    equal(`"${text(out.copy())}"`, jsonText(text(value)));
    equal(out.at <= escapeBytesMax * text(value).length, true);
  });
});

test('integers', () => {
  for (const integer of [0, 9, 10, 99, 100, 999_999_999, 1e9, 2 ** 31 - 1, 2 ** 31, 1_800_000_000_000, -1]) {
    const out = new Writer(0);
    writeInteger(out, integer);
    equal(text(out.copy()), String(integer));
  }
});
