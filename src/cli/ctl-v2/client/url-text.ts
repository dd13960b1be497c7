/** Paths and parameters of URLs, escaped as Go does, so that `--debug` prints the same commands as `etcdctl`. */
import { cleanPath as goCleanPath } from '../../../base/text/go-text.js';

const escapeAll = (text: string, chars: RegExp): string =>
  text.replace(chars, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

/** Removes `.`, `..` and empty parts, but keeps a slash at the end: `a//b/../c/` is `/a/c/`. */
export function cleanPath(path: string): string {
  const clean = goCleanPath(path);
  return clean !== '/' && path.endsWith('/') ? `${clean}/` : clean;
}

export const escapePath = (path: string): string => escapeAll(encodeURI(path), /[?#!'()*]/g);

export type Parameters = Readonly<Record<string, string | undefined>>;

/** Encodes a query string in sorted order, omitting undefined values. */
export function encodeParameters(parameters: Parameters): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined ? [] : [`${escapeParameter(name)}=${escapeParameter(value)}`],
  );
  return pairs.sort().join('&');
}

const escapeParameter = (text: string): string =>
  escapeAll(encodeURIComponent(text), /[!'()*]/g).replaceAll('%20', '+');
