/** Fast, well-distributed hashes for in-memory tables. They are never stored, and are not cryptographic. */
import type { Bytes } from '../bytes.js';

/** The initial value for `hashByte`, which adds one byte at a time and so yields the hash of every prefix. */
export const hashStart = 0x811c9dc5 | 0;

/** Adds one byte to an FNV-1a hash. */
export function hashByte(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, 0x01000193);
}

/** Spreads a hash over all 32 bits, with the finalizer of MurmurHash3. */
export function mixHash(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

export function hashBytes(bytes: Bytes, start = 0, end = bytes.length): number {
  let hash = hashStart;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  return mixHash(hash);
}
