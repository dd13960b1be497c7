/** A range of keys, as permissions and requests name it. */

import { type Bytes, noBytes } from '../base/bytes.js';
import { endOfKey } from '../base/keys/range-ends.js';

/** The keys from `start` up to, but not including, `end`. Without an end, all keys from `start` on. */
export interface KeyRange {
  readonly start: Bytes;
  readonly end: Bytes | undefined;
}

export const allKeys: KeyRange = { start: noBytes, end: undefined };

/** Converts a key and range end from a request. An empty end means a single key, and one zero byte an open range. */
export function keyRangeOf(key: Bytes, rangeEnd: Bytes): KeyRange {
  if (rangeEnd.length === 0) return { start: key, end: endOfKey(key) };
  return { start: key, end: isOpenEnd(rangeEnd) ? undefined : rangeEnd };
}

export const isOpenEnd = (rangeEnd: Bytes): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;
