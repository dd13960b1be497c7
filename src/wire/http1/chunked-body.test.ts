// Proves: the content of chunks is the same however the bytes are cut, and malformed chunks are refused in Go's words.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { ChunkedBody } from './chunked-body.js';

/** Reads `bytes` in pieces of `size`. */
function read(bytes: Bytes, size: number) {
  const body = new ChunkedBody();
  let content = '';
  let at = 0;
  while (at < bytes.length && !body.isComplete && body.error === '') {
    const end = Math.min(at + size, bytes.length);
    at = body.read(bytes, at, end, (from, to) => {
      content += text(bytes.slice(from, to));
    });
  }
  return { content, rest: text(bytes.slice(at)), error: body.error, trailers: { ...body.trailers } };
}

test('chunks, extensions and trailers, cut anywhere', () => {
  const sent = utf8(
    '5\r\nhello\r\n0000C;name="value"\r\n to\r\neverybo\r\n2 \r\ndy\r\n0\r\nX-Sum: 12 \r\nY:z\r\n\r\nGET /',
  );
  for (let size = 1; size <= sent.length; size++) {
    const { content, rest, error, trailers } = read(sent, size);
    deepEqual([content, rest, error], ['hello to\r\neverybody', 'GET /', '']);
    deepEqual(trailers, { 'x-sum': '12', y: 'z' });
  }
});

for (const [sent, error] of [
  ['\r\n', 'empty hex number for chunk length'],
  ['5\nhello', 'chunked line ends with bare LF'],
  ['5\rhello', 'invalid CR in chunked line'],
  ['5x\r\nhello', 'invalid byte in chunk length'],
  ['-5\r\nhello', 'invalid byte in chunk length'],
  ['5\r\nhello!\r\n', 'malformed chunked encoding'],
  ['5\r\nhello\n', 'malformed chunked encoding'],
  ['1234567890abcdef0\r\n', 'http chunk length too large'],
  [`5;${'x'.repeat(5000)}\r\n`, 'header line too long'],
  [`0\r\nx:${'y'.repeat(5000)}\r\n`, 'header line too long'],
  ['0\r\nnonsense\r\n', 'malformed MIME header line'],
] as const)
  test(`${error}: ${JSON.stringify(sent.slice(0, 20))}`, () => {
    for (const size of [1, sent.length]) equal(read(utf8(sent), size).error, error);
  });
