// Proves: a password file gives the same password however it was saved, and is refused rather than misread.
import { equal, throws } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readPassword } from './password-file.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-password-'));
after(() => rmSync(dir, { recursive: true }));

function read(content: string | Buffer): string {
  writeFileSync(join(dir, 'password'), content);
  return readPassword(join(dir, 'password'));
}

test('the encoding and the line ending do not change the password', () => {
  for (const end of ['', '\n', '\r\n', '\r', '\n\n', '\n  \n']) {
    const text = ` sécret ${end}`;
    const utf16 = () => Buffer.from(`\ufeff${text}`, 'utf16le');
    for (const content of [text, `\ufeff${text}`, utf16(), utf16().swap16()]) equal(read(content), ' sécret ');
  }
});

test('an empty file or an unknown encoding is refused', () => {
  throws(() => read(Buffer.from('sécret', 'latin1')), /password: line 1: invalid UTF-8/);
  throws(() => read(Buffer.from('secret', 'utf16le')), /password: line 1: .*save the file as UTF-8/);
  throws(() => read(Buffer.from('\ufeff\r\n', 'utf16le')), /contains no password/);
});
