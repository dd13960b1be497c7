/** Reads a password from a file, such as a mounted Kubernetes Secret. */

import { readFileSync } from 'node:fs';
import { passwordIn } from '../../base/text/password-text.js';
import { decodeTextFile } from '../../base/text/text-file.js';

/** Strips the byte order mark and trailing blank lines. Throws if the file is unreadable, empty or not text. */
export function readPassword(path: string): string {
  const text = decodeTextFile(readFileSync(path));
  if (!text.ok) throw new Error(`${path}: ${text.why}`);
  const password = passwordIn(text.value);
  if (password === '') throw new Error(`${path} contains no password`);
  return password;
}
