// Proves: no character that a terminal obeys passes, and ordinary text of any script stays as it is.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../bytes.js';
import { visibleJson, visibleLines, visibleText } from './visible-text.js';

const between = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);
const controls = String.fromCharCode(
  ...between(0, 0x1f),
  ...between(0x7f, 0x9f),
  0x61c,
  0x200e,
  0x200f,
  ...between(0x2028, 0x202e),
  ...between(0x2066, 0x2069),
);
const isPlainAscii = (text: string) => /^[ -~]*$/.test(text);

test('controls become escapes', () => {
  equal(visibleText('a\x1b[2J\n\u009b\u202eb'), 'a\\x1b[2J\\n\\u009b\\u202eb');
  equal(isPlainAscii(visibleText(controls)), true);
  equal(visibleText(utf8(controls)), visibleText(controls));
});

test('ordinary text stays', () => {
  const text = 'café 配置 مرحبا 👩‍👩‍👧 C:\\dir "x" \ufffd';
  equal(visibleText(text), text);
  equal(visibleText(utf8(text)), text);
});

test('bytes that are not UTF-8 become escapes', () => {
  const bytes = new Uint8Array([0x63, 0xe9, 0x9b, 0x1b, ...utf8('é\ufffd😀'), 0xed, 0xa0, 0x80, 0xf0, 0x9f]);
  equal(visibleText(bytes), 'c\\xe9\\x9b\\x1bé\ufffd😀\\xed\\xa0\\x80\\xf0\\x9f');
});

test('a message keeps its lines', () => equal(visibleLines('a\n\tb\r\x1b'), 'a\n\tb\\r\\x1b'));

test('JSON keeps its meaning', () => {
  const json = visibleJson(JSON.stringify({ controls }));
  equal(isPlainAscii(json), true);
  equal(JSON.parse(json).controls, controls);
});
