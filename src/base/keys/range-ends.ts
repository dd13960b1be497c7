/** Computes the exclusive ends of key ranges. */
import { type Bytes, compareBytes } from '../bytes.js';

/** The end of the range that contains only `key`. */
export function endOfKey(key: Bytes): Bytes {
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return end;
}

/** The end of the range of all keys that begin with `prefix`. Undefined if the range has no upper bound. */
export function endOfPrefix(prefix: Bytes): Bytes | undefined {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last < 0) return undefined;
  const end = prefix.slice(0, last + 1);
  end[last] = (end[last] as number) + 1;
  return end;
}

/** Like `endOfPrefix`, in the form of a request's `range_end`: an open range ends in a single zero byte. */
export const rangeEndOfPrefix = (prefix: Bytes): Bytes => endOfPrefix(prefix) ?? Uint8Array.of(0);

/** Orders ends of ranges: an open range ends after all others. */
export function compareEnds(a: Bytes | undefined, b: Bytes | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  return compareBytes(a, b);
}
