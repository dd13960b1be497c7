/**
 * Maps characters to UTF-8 bytes. Keys need not be text, so a search also handles stray bytes: bytes from 0x80 up that
 * are not valid UTF-8. Each has its own symbol and counts as one character, as in Go.
 *
 *     symbols 0x00 to 0xff       bytes of valid characters
 *     symbols 0x100 to 0x17f     the stray bytes 0x80 to 0xff
 */
import { type Bytes, utf8 } from '../../../base/bytes.js';

export const symbolCount = 0x180;
export const invalidByteOffset = 0x80;

/** Numbers from `first` to `last`: code points, bytes or symbols. */
export type Range = readonly [first: number, last: number];

const runeMax = 0x10ffff;
/** Code point ranges, grouped by UTF-8 length. Surrogates have no encoding. */
const rangesByUtf8Length: readonly Range[] = [
  [0, 0x7f],
  [0x80, 0x7ff],
  [0x800, 0xd7ff],
  [0xe000, 0xffff],
  [0x10000, runeMax],
];

/** The length of the multi-byte character at `at`, or 0 if the byte there is stray. */
export function runeLength(key: Bytes, at: number): number {
  const first = key[at] as number;
  const length = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  // The second byte rules out overlong forms, surrogates, and code points above U+10FFFF.
  const second = key[at + 1] ?? 0;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let i = 2; i < length; i++) if (((key[at + i] ?? 0) & 0xc0) !== 0x80) return 0;
  return length;
}

/** The code points that are in none of the ranges. */
export function complementOf(ranges: readonly Range[]): Range[] {
  const others: Range[] = [];
  let next = 0;
  for (const [first, last] of ranges.toSorted(([a], [b]) => a - b)) {
    if (first > next) others.push([next, first - 1]);
    next = Math.max(next, last + 1);
  }
  return next > runeMax ? others : [...others, [next, runeMax]];
}

/** The encodings of a range of code points. Each is a sequence, with a range for each of its bytes. */
export function encodingsOf([first, last]: Range): Range[][] {
  return rangesByUtf8Length.flatMap(([low, high]) => sequences(Math.max(first, low), Math.min(last, high)));
}

/** Splits the range until each part is the cross product of one byte range per position. */
function sequences(first: number, last: number): Range[][] {
  if (first > last) return [];
  const [low, high] = [utf8(String.fromCodePoint(first)), utf8(String.fromCodePoint(last))];
  for (let trailing = 1; trailing < low.length; trailing++) {
    const mask = (1 << (6 * trailing)) - 1;
    if ((first & ~mask) === (last & ~mask)) break;
    const middle = (first & mask) !== 0 ? first | mask : (last & mask) !== mask ? (last & ~mask) - 1 : last;
    if (middle < last) return [...sequences(first, middle), ...sequences(middle + 1, last)];
  }
  return [Array.from(low, (byte, at) => [byte, high[at] as number])];
}
