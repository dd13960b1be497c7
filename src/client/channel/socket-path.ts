/** Finds the socket that a `unix:` endpoint names. */
import { existsSync } from 'node:fs';

/** Prefers a file with the name as it is written, and otherwise reads the name as etcd's client does. */
export function socketPathOf(written: string): string {
  const inGo = pathInGo(written);
  return inGo === written || existsSync(written) ? written : inGo;
}

/** In Go, `@` begins the name of an abstract socket, and an absolute path is part of a URL. */
function pathInGo(written: string): string {
  if (written.startsWith('@') && process.platform === 'linux') return `\0${written.slice(1)}`;
  if (!written.startsWith('/')) return written;
  try {
    return decodeURIComponent(written.replace(/[?#].*/, ''));
  } catch {
    return written;
  }
}
