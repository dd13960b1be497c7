// Proves: any bytes survive as raw text, and valid UTF-8 is ordinary text.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text } from '../../base/bytes.js';
import { isUtf8 } from '../../base/text/utf8.js';
import { decodeRawText, encodeRawText, hasRawBytes } from './raw-text.js';

test('each sequence of four telling bytes comes back unchanged', () => {
  // These also form U+FFFD, a byte-order mark, an encoded surrogate, and a character whose second half is U+DC80.
  const telling = [0x61, 0x80, 0x82, 0x90, 0xb2, 0xbb, 0xbd, 0xbf, 0xc3, 0xed, 0xef, 0xf0];
  const { length } = telling;
  for (let n = 0; n < length ** 4; n++) {
    const bytes = Uint8Array.from([0, 1, 2, 3], (place) => telling[Math.floor(n / length ** place) % length] ?? 0);
    const raw = decodeRawText(bytes);
    deepEqual(encodeRawText(raw), bytes);
    equal(hasRawBytes(raw), !isUtf8(bytes, 0, 4));
    if (!hasRawBytes(raw)) equal(raw, text(bytes));
  }
});
