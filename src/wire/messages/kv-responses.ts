/**
 * The responses of the key-value service. Stored `KeyValue` bytes are copied in as they are, and never encoded again.
 *
 * A range response is written in parts: header, key-values, trailer. The `values` of a range are complete encoded
 * `KeyValue`s.
 */
import type { Bytes } from '../../base/bytes.js';
import { bytesFieldSize, type Writer } from '../proto/writer.js';
import type { ResponseHeader } from './response-header.js';

export function writePutResponse(to: Writer, header: ResponseHeader, prevKv: Bytes | undefined): void {
  header.write(to);
  if (prevKv !== undefined) to.bytesField(0x12, prevKv, 0, prevKv.length);
}

/** Number of bytes that a `KeyValue` of `length` bytes adds to a range response. */
export const rangeKvSize = bytesFieldSize;

/** Writes one `KeyValue`, given as `bytes[start, end)`. */
export function writeRangeKv(to: Writer, bytes: Bytes, start: number, end: number): void {
  to.bytesField(0x12, bytes, start, end);
}

/** Writes only tag and length of a `KeyValue` whose bytes are sent separately. */
export function writeRangeKvPrefix(to: Writer, length: number, tag = 0x12): void {
  to.byte(tag);
  to.varint(length);
}

export function writeRangeTrailer(to: Writer, more: boolean, count: number): void {
  if (more) {
    to.byte(0x18);
    to.byte(1);
  }
  if (count !== 0) {
    to.byte(0x20);
    to.varint(count);
  }
}
