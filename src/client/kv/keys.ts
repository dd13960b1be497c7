/** How callers name keys, and what that means to etcd: a half-open range of bytes, or a single key. */

import { type Bytes, compareBytes, concatBytes, noBytes, plainBytes, utf8 } from '../../base/bytes.js';
import { rangeEndOfPrefix } from '../../base/range-ends.js';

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

export function isOneKey(keys: Keys): keys is Key {
  return typeof keys === 'string' || ArrayBuffer.isView(keys);
}

/** A range as etcd's requests have it. Without `rangeEnd`, it is the key alone. */
export interface Span {
  readonly key: Bytes;
  readonly rangeEnd: Bytes;
}

/** To etcd, this is the smallest key, and as the end of a range: no end. */
const zero: Bytes = new Uint8Array(1);
const nothing: Span = { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) };

/**
 * Throws for anything else, which the compiler cannot prevent in JavaScript, or if a value has the type `any`. It must not
 * pass for empty text, because an empty prefix means all keys.
 */
export function bytesOf(text: string | Uint8Array, what = 'a key'): Bytes {
  if (typeof text === 'string') return utf8(text);
  if (ArrayBuffer.isView(text)) return plainBytes(text);
  throw new TypeError(`${what} must be text or bytes, not ${kindOf(text)}`);
}

function kindOf(thing: unknown): string {
  if (thing === null || thing === undefined) return String(thing);
  return Array.isArray(thing) ? 'an array' : typeof thing === 'object' ? 'an object' : `a ${typeof thing}`;
}

/** The keys of a namespace begin with `within`, which its users do not see. */
export function spanOf(keys: Keys, within: Bytes): Span {
  if (isOneKey(keys) || typeof keys !== 'object' || keys === null)
    return { key: absolute(keys, within), rangeEnd: noBytes };
  checkRange(keys);
  if (keys.prefix !== undefined) {
    if (keys.from !== undefined || keys.to !== undefined)
      throw new TypeError('a range must have either a prefix, or from and to');
    const prefix = absolute(keys.prefix, within);
    return { key: orZero(prefix), rangeEnd: rangeEndOfPrefix(prefix) };
  }
  const key = orZero(absolute(keys.from, within));
  if (keys.to === undefined) return { key, rangeEnd: rangeEndOfPrefix(within) };
  const rangeEnd = absolute(keys.to, within);
  // Nothing comes before the smallest key. To etcd, though, an empty end means a single key, and a zero byte means no end.
  return compareBytes(rangeEnd, zero) <= 0 ? nothing : { key, rangeEnd };
}

/** Without its `to`, a range goes on to the last key. So a property with a wrong name must not be ignored. */
function checkRange(range: KeyRange): void {
  if (Array.isArray(range)) throw new TypeError('keys must be a string, bytes or a range, not an array');
  for (const name in range) {
    if (name === 'prefix' || name === 'from' || name === 'to') continue;
    throw new TypeError(`a range has no property '${name}': it must be { prefix }, { from, to } or { from }`);
  }
}

function absolute(key: Key, within: Bytes): Bytes {
  const bytes = bytesOf(key);
  return within.length === 0 ? bytes : concatBytes([within, bytes]);
}

const orZero = (key: Bytes) => (key.length === 0 ? zero : key);
