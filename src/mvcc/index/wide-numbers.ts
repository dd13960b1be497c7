/** Converts revisions, versions and lease IDs to and from the 32-bit words that the index stores. */
import type { LeaseId } from '../../base/ids.js';

const wordSize = 0x1_0000_0000;
/** A revision is a safe integer of 53 bits, so its high word has 11 bits left for other data. */
export const highBits = 21;
export const highMask = 0x1f_ffff;

export const lowWord = (value: number): number => value >>> 0;
export const highWord = (value: number): number => Math.floor(value / wordSize);

const leaseScratch = new BigInt64Array(1);
const leaseWords = new Uint32Array(leaseScratch.buffer);

/** Splits a lease ID into two words without allocating. The result is valid until the next split or join. */
export function splitLease(lease: LeaseId): Uint32Array {
  leaseScratch[0] = lease;
  return leaseWords;
}

export function joinLease(first: number, second: number): LeaseId {
  leaseWords[0] = first;
  leaseWords[1] = second;
  return leaseScratch[0] as LeaseId;
}
