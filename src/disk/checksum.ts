/**
 * Computes CRC-32C with the faster of two implementations. A native call costs 0.2 us and then runs at 6 GB/s. The one
 * in `base/` runs at 1.4 GB/s without that overhead, and is also the fallback if the native binary is missing.
 */
import { createRequire } from 'node:module';
import { crc32c } from '../base/hashes/crc32c.js';

/** Measured: both take the same time at about 300 bytes, and the native one is twice as fast at 1 KiB. */
const nativeBytesMin = 384;

const nativeCrc32c = loadNative();

function loadNative(): typeof import('@node-rs/crc32').crc32c | undefined {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32').crc32c;
  } catch {
    return undefined;
  }
}

export function checksum(bytes: Uint8Array, start: number, end: number, previous: number): number {
  if (end - start < nativeBytesMin || nativeCrc32c === undefined) return crc32c(bytes, start, end, previous);
  return nativeCrc32c(bytes.subarray(start, end), previous);
}
