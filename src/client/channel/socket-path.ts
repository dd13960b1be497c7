/** Finds the socket that a `unix:` endpoint names. */
import { existsSync } from 'node:fs';

/** Returns `name` if that file exists. Otherwise interprets `name` as etcd's Go client does. */
export function socketPathOf(name: string): string {
  const goPath = goPathOf(name);
  return goPath === name || existsSync(name) ? name : goPath;
}

/** In Go, `@` begins the name of an abstract socket, and an absolute path is part of a URL. */
function goPathOf(name: string): string {
  if (name.startsWith('@') && process.platform === 'linux') return `\0${name.slice(1)}`;
  if (!name.startsWith('/')) return name;
  try {
    return decodeURIComponent(name.replace(/[?#].*/, ''));
  } catch {
    return name;
  }
}
