/**
 * CRC-32C (Castagnoli), the checksum of WAL records, snapshots and hashes of the key space.
 *
 * It handles sixteen bytes per step ("slicing-by-16", Kounavis and Berry, 2005). Table k holds the effect of a byte on
 * the checksum when k zero bytes follow it. So sixteen independent look-ups replace sixteen that depend on each other.
 */
import type { Bytes } from '../bytes.js';

const reversedPolynomial = 0x82f63b78;
const slices = 16;

/** Table k begins at index k * 256. */
const tables = makeTables();

function makeTables(): Int32Array {
  const result = new Int32Array(slices * 256);
  for (let byte = 0; byte < 256; byte++) {
    let sum = byte;
    for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? (sum >>> 1) ^ reversedPolynomial : sum >>> 1;
    result[byte] = sum;
  }
  for (let at = 256; at < result.length; at++) {
    const before = result[at - 256] as number;
    result[at] = (before >>> 8) ^ (result[before & 0xff] as number);
  }
  return result;
}

/**
 * Returns the checksum of `bytes[start, end)`. `previous` is the checksum of the preceding bytes, or 0 at the
 * beginning. `crc32c(utf8('123456789'))` is `0xe3069283`.
 */
export function crc32c(bytes: Bytes, start = 0, end = bytes.length, previous = 0): number {
  const t = tables;
  let sum = ~previous;
  let at = start;
  for (const last = end - slices; at <= last; at += slices) {
    // The loop condition covers all sixteen reads: `at + 15 < end`.
    sum =
      (t[0xf00 + ((sum ^ (bytes[at] as number)) & 0xff)] as number) ^
      (t[0xe00 + (((sum >>> 8) ^ (bytes[at + 1] as number)) & 0xff)] as number) ^
      (t[0xd00 + (((sum >>> 16) ^ (bytes[at + 2] as number)) & 0xff)] as number) ^
      (t[0xc00 + ((sum >>> 24) ^ (bytes[at + 3] as number))] as number) ^
      (t[0xb00 + (bytes[at + 4] as number)] as number) ^
      (t[0xa00 + (bytes[at + 5] as number)] as number) ^
      (t[0x900 + (bytes[at + 6] as number)] as number) ^
      (t[0x800 + (bytes[at + 7] as number)] as number) ^
      (t[0x700 + (bytes[at + 8] as number)] as number) ^
      (t[0x600 + (bytes[at + 9] as number)] as number) ^
      (t[0x500 + (bytes[at + 10] as number)] as number) ^
      (t[0x400 + (bytes[at + 11] as number)] as number) ^
      (t[0x300 + (bytes[at + 12] as number)] as number) ^
      (t[0x200 + (bytes[at + 13] as number)] as number) ^
      (t[0x100 + (bytes[at + 14] as number)] as number) ^
      (t[bytes[at + 15] as number] as number);
  }
  for (; at < end; at++) sum = (sum >>> 8) ^ (t[(sum ^ (bytes[at] as number)) & 0xff] as number);
  return ~sum >>> 0;
}

/**
 * Returns the checksum of two concatenated pieces, from their checksums. A checksum is a polynomial, and each byte that
 * follows multiplies it by x^8.
 */
export function combineCrc32c(first: number, second: number, secondBytes: number): number {
  shifts ??= makeShifts();
  let sum = first | 0;
  for (let left = secondBytes, table = 0; left > 0; left >>>= 8, table += 256)
    sum = multiply(sum, shifts[table + (left & 0xff)] as number);
  return (sum ^ second) >>> 0;
}

/** Index k * 256 + n holds the factor for n * 256^k bytes. */
let shifts: Int32Array | undefined;

function makeShifts(): Int32Array {
  const result = new Int32Array(4 * 256);
  // The bits are reversed, so the highest one stands for x^0.
  const one = 1 << 31;
  let step = one >>> 8;
  for (let table = 0; table < result.length; table += 256) {
    let factor = one;
    for (let n = 0; n < 256; n++, factor = multiply(factor, step)) result[table + n] = factor;
    step = factor;
  }
  return result;
}

/** Multiplies modulo the polynomial. It masks instead of branching, because the bits are unpredictable. */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a, term = b; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (reversedPolynomial & -(term & 1));
  }
  return product;
}
