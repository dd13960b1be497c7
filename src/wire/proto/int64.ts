/** 64-bit integers as two unsigned halves or as a bigint. Hot code uses the halves and avoids creating bigints. */
import { joinHalves } from '../../base/bytes.js';

const unsigned = new BigUint64Array(1);
const signed = new BigInt64Array(unsigned.buffer);
const halves = new Uint32Array(unsigned.buffer);
const low = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 0 : 1;
const high = 1 - low;

/** A signed 64-bit integer: a number if that is exact, otherwise a bigint. */
export type Int64 = number | bigint;

export function unsignedOf(lo: number, hi: number): bigint {
  halves[low] = lo;
  halves[high] = hi;
  return unsigned[0] as bigint;
}

export function signedOf(lo: number, hi: number): bigint {
  halves[low] = lo;
  halves[high] = hi;
  return signed[0] as bigint;
}

/** The low 32 bits, unsigned, of a signed or an unsigned 64-bit integer. */
export function lowOf(value: bigint): number {
  unsigned[0] = value;
  return halves[low] as number;
}

/** The high 32 bits, unsigned. */
export function highOf(value: bigint): number {
  unsigned[0] = value;
  return halves[high] as number;
}

/** Combines two halves into a signed number, or into a bigint if a number would lose digits. */
export function int64Of(lo: number, hi: number): Int64 {
  const top = hi | 0;
  if (top >= -0x20_0000 && top < 0x20_0000 && (top !== -0x20_0000 || lo !== 0)) return joinHalves(lo, top);
  return signedOf(lo, hi);
}
