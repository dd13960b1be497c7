/** Reads a password from a file, such as a mounted Kubernetes Secret. */
import { readFileSync } from 'node:fs';
import { savedText } from '../../base/saved-text.js';

/** Strips the byte order mark and trailing line breaks. Throws if the file is unreadable, empty or not text. */
export function readPassword(path: string): string {
  const text = savedText(readFileSync(path));
  if (!text.ok) throw new Error(`${path}: ${text.why}`);
  const password = text.value.replace(/(?<![\r\n])[\r\n]+$/g, '');
  if (password === '') throw new Error(`${path} contains no password`);
  return password;
}
