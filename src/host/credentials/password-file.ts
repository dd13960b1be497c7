/** Reads a password from a file, such as a mounted Kubernetes Secret. */
import { readFileSync } from 'node:fs';
import { decodeTextFile } from '../../base/text/text-file.js';

/** Strips the byte order mark and trailing blank lines. Throws if the file is unreadable, empty or not text. */
export function readPassword(path: string): string {
  const text = decodeTextFile(readFileSync(path));
  if (!text.ok) throw new Error(`${path}: ${text.why}`);
  // Spaces on the password's own line may be part of it.
  const end = text.value.trimEnd().length;
  const password = text.value.slice(0, end) + text.value.slice(end).replace(/[\r\n].*/s, '');
  if (password === '') throw new Error(`${path} contains no password`);
  return password;
}
