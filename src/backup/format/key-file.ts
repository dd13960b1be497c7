/** Reads the backup encryption secret. The way it is derived from the file is part of the backup format. */
import { readFileSync } from 'node:fs';
import { errorText } from '../../base/error-text.js';
import { decodeTextFile } from '../../base/text/text-file.js';
import { BackupError } from '../errors.js';

const secretBytesMin = 32;

/** Returns the secret in hex. A text file is decoded and trimmed, so its encoding and line ending do not matter. */
export function readKeyFile(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (cause) {
    throw new BackupError(`cannot read the encryption key ${path}: ${errorText(cause).replace(/.*: /, '')}`);
  }
  const saved = decodeTextFile(bytes);
  const isText = saved.ok && !/(?![\t\r\n])\p{Cc}/u.test(saved.value);
  const secret = isText ? Buffer.from(saved.value.trim()) : bytes;
  if (secret.length >= secretBytesMin) return secret.toString('hex');
  throw new BackupError(
    `the encryption key in ${path} has ${secret.length} bytes, but needs ${secretBytesMin}: generate one with "openssl rand -hex 32"`,
  );
}
