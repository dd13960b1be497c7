/** Permissions and names as text. Two that differ never look alike, because a wrong grant opens or closes data. */
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { binaryStringOf, bytesOf, percentEncoded, shownKey, toBase64, typedKey } from '../api/bytes';
import { t } from '../app/texts';

export interface Permission {
  readonly type: 'READ' | 'WRITE' | 'READWRITE';
  readonly key: Uint8Array;
  /** Empty for a single key; one zero byte for all keys from `key` on. */
  readonly end: Uint8Array;
}

const escaped = (text: string): string => percentEncoded(bytesOf(text)).replaceAll('%', '\\x');

/** Escapes all white space and invisible characters, as `typedKey` reads them. */
const shownBound = (key: Uint8Array): string => shownKey(key).replace(/[\s\p{DI}]/gu, escaped);

/** Formats the name of a user or a role. It keeps only single spaces between words. */
export const shownName = (name: string): string =>
  shownKey(bytesOf(name)).replace(/^ | (?= |$)|[^\S ]|\p{DI}/gu, escaped);

/** Formats a range: `app/…` for a prefix, and `a – b` otherwise. */
export function shownRange({ key, end }: Permission): string {
  const from = shownBound(key);
  if (end.length === 0) return /[*…]|\.\.\./.test(from) ? t('{key} (this key only)', { key: from }) : from;
  if (toBase64(end) === toBase64(rangeEndOfPrefix(key))) return `${from}…`;
  if (end.length === 1 && end[0] === 0)
    return key.length === 1 && key[0] === 0 ? t('all keys') : t('all keys from {key} on', { key: from });
  return `${from} – ${shownBound(end)}`;
}

/** Parses `app/…` as a prefix, and anything else as a single key. */
export function typedRange(text: string): Pick<Permission, 'key' | 'end'> {
  const isPrefix = /(…|\*|\.\.\.)$/.test(text);
  const key = typedKey(text.replace(/(…|\*|\.\.\.)$/, ''));
  // An empty key cannot be granted, so the range of all keys starts at the zero byte.
  if (isPrefix && key.length === 0) return { key: new Uint8Array(1), end: new Uint8Array(1) };
  return { key, end: isPrefix ? rangeEndOfPrefix(key) : new Uint8Array(0) };
}

/** Whether a permission's range contains a key, as it is typed. */
export function covers(permission: Permission, typed: string): boolean {
  const [from, to, wanted] = [
    binaryStringOf(permission.key),
    binaryStringOf(permission.end),
    binaryStringOf(typedKey(typed)),
  ];
  return to === '' ? wanted === from : from <= wanted && (to === '\0' || wanted < to);
}
