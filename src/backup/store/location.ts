/** Parses a backup location: a folder or a bucket prefix. Errors never quote text that could contain a password. */
import { type Parsed, parsed, parseFailure, quote } from '../../base/text/go-text.js';

export type BackupLocation =
  | { readonly kind: 'folder'; readonly path: string }
  /** `prefix` is empty or ends with a slash. */
  | { readonly kind: 's3'; readonly bucket: string; readonly prefix: string };

const expected = 'it must be a folder or s3://BUCKET/PREFIX';

export function parseLocation(text: string): Parsed<BackupLocation> {
  if (text.trim() === '') return parseFailure(expected);
  // Shells do not expand "~" after "=", and neither do configuration files or service managers.
  if (/^~[\w.-]*([/\\]|$)/.test(text)) return parseFailure('"~" is not expanded here: use an absolute path');
  // A one-letter scheme is a Windows drive.
  const [, scheme, rest = ''] = /^\s*([a-z][a-z\d+.-]+):\/(.*)$/is.exec(text) ?? [];
  if (scheme === undefined) return parsed({ kind: 'folder', path: text });
  if (scheme.toLowerCase() !== 's3' || !rest.startsWith('/'))
    return parseFailure(`${expected}, not a URL that begins with ${quote(`${scheme}:/`)}`);
  if (/^[^@]*:[^@]*@/.test(rest))
    return parseFailure('pass credentials in environment variables or a file, not in the URL');
  const [bucket = '', ...folders] = rest.slice(1).trimEnd().split('/');
  if (!/^[a-z\d][\w.-]{1,253}[a-z\d]$/i.test(bucket)) return parseFailure(`${expected}, with a valid bucket name`);
  if (folders.some((name) => name === '.' || name === '..' || name.includes('?')))
    return parseFailure('the prefix must not contain ".", ".." or "?"');
  const prefix = folders.map((name) => (name === '' ? '' : `${name}/`)).join('');
  return parsed({ kind: 's3', bucket, prefix });
}

export function validateEndpoint(endpoint: string): string | undefined {
  if (!/^https?:\/\//i.test(endpoint) || !URL.canParse(endpoint))
    return 'it must be a URL such as https://s3.example.com:9000';
  const { username, password, search } = new URL(endpoint);
  return username || password || search ? 'it must not contain a user, password or query' : undefined;
}
