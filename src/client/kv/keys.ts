/** Converts keys and ranges to etcd's form: a single key, or a half-open range of bytes. */

import { type Bytes, compareBytes, concatBytes, noBytes, plainBytes, utf8 } from '../../base/bytes.js';
import { Glob, prefixedGlob } from '../../base/keys/glob.js';
import { rangeEndOfPrefix } from '../../base/keys/range-ends.js';
import { errors } from '../../wire/errors.js';

/** A key. Strings are encoded as UTF-8. */
export type Key = string | Uint8Array;

/**
 * A range of keys, in byte order:
 *
 *     { prefix: 'users/' }         every key that begins with it; '' means all keys
 *     { from: 'a', to: 'm' }       from 'a' on, and before 'm'
 *     { from: 'a' }                from 'a' to the last key
 */
export type KeyRange =
  | { readonly prefix: Key; readonly from?: never; readonly to?: never }
  | { readonly from: Key; readonly to?: Key; readonly prefix?: never };

/** A single key or a range. */
export type Keys = Key | KeyRange;

/**
 * The keys that match a pattern, for reads and watches. `*` matches any bytes except `/`, and `**` any bytes. A backslash
 * escapes a star or a backslash. The user needs permission for all keys that begin with the text before the first star.
 */
export interface KeyPattern {
  readonly glob: Key;
  readonly prefix?: never;
  readonly from?: never;
  readonly to?: never;
}

export function isOneKey(keys: Keys): keys is Key {
  return typeof keys === 'string' || ArrayBuffer.isView(keys);
}

/** A range in the form of etcd's requests. Without `rangeEnd`, it is a single key. */
export interface Span {
  readonly key: Bytes;
  readonly rangeEnd: Bytes;
}

/** A span for a read or a watch, which gets only the keys that match `glob`, if there is one. */
export interface FilteredSpan extends Span {
  readonly glob?: Bytes | undefined;
}

/** The smallest key. As a range end, it means that the range is unbounded. */
const zero: Bytes = new Uint8Array(1);
const emptySpan: Span = { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) };

/**
 * Converts a string or bytes to bytes, and throws on other values from untyped callers. Treating those as empty would
 * be dangerous, because an empty prefix matches all keys.
 */
export function bytesOf(text: string | Uint8Array, what = 'a key'): Bytes {
  if (typeof text === 'string') return utf8(text);
  if (ArrayBuffer.isView(text)) return plainBytes(text);
  throw new TypeError(`${what} must be a string or bytes, not ${kindOf(text)}`);
}

/** Returns a key as a string with one character per byte, for use in maps. */
export const idOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  return Array.isArray(value) ? 'an array' : typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

/** Converts a key or range to a span, prepending the prefix `namespace`. */
export function spanOf(keys: Keys, namespace: Bytes): Span {
  if (isOneKey(keys) || typeof keys !== 'object' || keys === null)
    return { key: fullKey(keys, namespace), rangeEnd: noBytes };
  checkRange(keys);
  if (keys.prefix !== undefined) {
    if (keys.from !== undefined || keys.to !== undefined)
      throw new TypeError('a range must have either a prefix, or from and to');
    const prefix = fullKey(keys.prefix, namespace);
    return { key: orZero(prefix), rangeEnd: rangeEndOfPrefix(prefix) };
  }
  const key = orZero(fullKey(keys.from, namespace));
  if (keys.to === undefined) return { key, rangeEnd: rangeEndOfPrefix(namespace) };
  const rangeEnd = fullKey(keys.to, namespace);
  // Such a range is empty, but etcd would read an empty end as a single key, and a zero byte as unbounded.
  return compareBytes(rangeEnd, zero) <= 0 ? emptySpan : { key, rangeEnd };
}

/** Like `spanOf`, but takes a pattern too. Its fixed start gives the range. */
export function filteredSpanOf(keys: Keys | KeyPattern, namespace: Bytes): FilteredSpan {
  if (typeof keys !== 'object' || keys === null || !('glob' in keys)) return spanOf(keys, namespace);
  if (Object.keys(keys).length > 1) throw new TypeError('{ glob } takes no other property');
  const glob = prefixedGlob(namespace, bytesOf(keys.glob, 'a pattern'));
  const { start, hasWildcard } = parseGlob(glob);
  return hasWildcard ? { ...spanOf({ prefix: start }, noBytes), glob } : spanOf(start, noBytes);
}

/** Throws a `TypeError` if the pattern is invalid. */
export function parseGlob(source: Bytes): Glob {
  const glob = Glob.parse(source);
  if (typeof glob === 'string') throw new TypeError(errors[glob].text);
  return glob;
}

/** Rejects unknown properties, because a misspelled `to` would extend the range to the last key. */
function checkRange(range: KeyRange): void {
  if (Array.isArray(range)) throw new TypeError('keys must be a string, bytes or a range, not an array');
  for (const name in range) {
    if (name === 'prefix' || name === 'from' || name === 'to') continue;
    if (name === 'glob') throw new TypeError(errors.globNotAllowed.text);
    throw new TypeError(`a range has no property '${name}': it must be { prefix }, { from, to } or { from }`);
  }
}

function fullKey(key: Key, namespace: Bytes): Bytes {
  const bytes = bytesOf(key);
  return namespace.length === 0 ? bytes : concatBytes([namespace, bytes]);
}

const orZero = (key: Bytes) => (key.length === 0 ? zero : key);
