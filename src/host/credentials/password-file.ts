/** A password in a file, such as a key of a mounted Kubernetes Secret. */
import { readFileSync } from 'node:fs';

/** A byte order mark and the final line end are not part of it. Throws if the file cannot be read or is empty. */
export function readPassword(path: string): string {
  const password = readFileSync(path, 'utf8').replace(/^\ufeff|(?<![\r\n])[\r\n]+$/g, '');
  if (password === '') throw new Error(`${path} contains no password`);
  return password;
}
