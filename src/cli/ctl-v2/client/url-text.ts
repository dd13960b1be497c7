/** Paths and parameters of URLs, escaped as Go does, so that `--debug` prints the same commands as `etcdctl`. */

const escapeAll = (text: string, chars: RegExp): string =>
  text.replace(chars, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

/** Removes `.`, `..` and empty parts, but keeps a slash at the end: `a//b/../c/` is `/a/c/`. */
export function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return parts.length === 0 ? '/' : `/${parts.join('/')}${path.endsWith('/') ? '/' : ''}`;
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
