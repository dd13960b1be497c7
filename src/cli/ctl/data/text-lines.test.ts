// Proves: a file gives the same lines in every encoding, wherever its chunks end, and invalid bytes are never replaced.
import { deepEqual, rejects } from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { textLines } from './text-lines.js';

async function linesOf(file: Buffer, chunkBytes: number): Promise<(string | undefined)[]> {
  const chunks = [];
  for (let at = 0; at < file.length; at += chunkBytes) chunks.push(file.subarray(at, at + chunkBytes));
  const lines = [];
  for await (const line of textLines(Readable.from(chunks))) lines.push(line?.replace('\ufeff', ''));
  return lines;
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

test('every encoding, line end and chunk size', async () => {
  const text = 'é\r\n😀\u0a0a\r\u2028\n\nlast';
  for (const file of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16(text), utf16(text).swap16()])
    for (const chunkBytes of [1, 2, 3, 100])
      deepEqual(await linesOf(file, chunkBytes), ['é', '😀\u0a0a', '\u2028', '', 'last']);
  deepEqual(await linesOf(Buffer.from('a'), 1), ['a']);
});

test('invalid UTF-8 spoils its line, and invalid UTF-16 is rejected', async () => {
  for (const chunkBytes of [1, 100]) {
    deepEqual(await linesOf(Buffer.from('a\né', 'latin1'), chunkBytes), ['a', undefined]);
    for (const file of [utf16('a\n\ud800b'), utf16('a\n\ud800'), utf16('a\nbc').subarray(0, -1)])
      await rejects(linesOf(file, chunkBytes), /invalid UTF-16LE/);
  }
});

test('an error of the input is thrown', async () => {
  const failing = new Readable({ read: () => failing.destroy(new Error('no such file')) });
  const error = await textLines(failing)[Symbol.asyncIterator]().next().catch(String);
  deepEqual(error, 'Error: no such file');
});
