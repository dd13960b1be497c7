/**
 * Scans for frames at unknown offsets. This is needed after a hole in a segment, which breaks the chain of frame
 * lengths.
 *
 * A frame starts at a multiple of 8, and its header, its record and the data in it agree on the length. False positives
 * are rare and safe: a torn write is then reported as corruption, and nothing is truncated.
 */
import type { Bytes } from '../../base/bytes.js';
import { Reader } from '../../wire/proto/reader.js';
import { frameHeaderBytes, recordType } from './format.js';

const typeTag = 0x08;
const lastType = recordType.snapshot;

/** Whether a frame starts in `bytes[start, stop)`. It may extend beyond `stop`, up to the end of the file at `end`. */
export function frameBeginsIn(bytes: Bytes, start: number, stop: number, end: number): boolean {
  const reader = new Reader();
  for (let at = start + (-start & 7); at < stop; at += 8)
    if (bytes[at + frameHeaderBytes] === typeTag && isFrame(reader, bytes, at, end)) return true;
  return false;
}

function isFrame(reader: Reader, bytes: Bytes, at: number, end: number): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, frameHeaderBytes);
  const length = view.getUint32(0, true);
  const padding = -length & 7;
  const paddingByte = padding === 0 ? 0 : 0x80 | padding;
  const start = at + frameHeaderBytes;
  if (length === 0 || view.getUint32(4, true) !== paddingByte * 0x100_0000 || start + length > end) return false;
  reader.open(bytes, start + 1, start + length);
  const type = reader.uint64();
  if (type === 0 || type > lastType || reader.tag() !== 0x10 || !reader.varint()) return false;
  return type === recordType.crc || (reader.tag() === 0x1a && reader.bytesField() === start + length);
}
