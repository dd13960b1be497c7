/**
 * Buffers a stream's data until it forms complete messages.
 *
 * A length prefix is not trusted: memory grows with the bytes received, not with the length that was announced.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { readUint32 } from '../http2/protocol.js';
import { messagePrefixBytes } from './messages.js';

/** A message counts as large once this much of it has arrived. */
const largeBytes = 1 << 20;
/** Capacity for a message, as a multiple of what has arrived. Pages that are never written to use no memory. */
const smallGrowth = 8;
const largeGrowth = 64;

export class Inbox {
  bytes: Bytes = noBytes;
  length = 0;

  add(bytes: Bytes, start: number, end: number): void {
    const needed = this.length + end - start;
    if (needed > this.bytes.length) {
      const growth = needed < largeBytes ? smallGrowth : largeGrowth;
      const larger = new Uint8Array(Math.max(needed, Math.min(needed * growth, this.wholeLength())));
      larger.set(this.bytes.subarray(0, this.length));
      this.bytes = larger;
    }
    this.bytes.set(bytes.subarray(start, end), this.length);
    this.length = needed;
  }

  /** Length of the first message including its prefix, as far as it is known. */
  wholeLength(): number {
    return this.length < messagePrefixBytes ? messagePrefixBytes : messagePrefixBytes + readUint32(this.bytes, 1);
  }

  /** Removes bytes that have been read. */
  drop(length: number): void {
    if (length === 0) return; // Most chunks of a large message complete nothing. They must not copy it each time.
    if (length === this.length) {
      this.bytes = noBytes;
      this.length = 0;
      return;
    }
    this.bytes = this.bytes.slice(length, this.length);
    this.length -= length;
  }
}
