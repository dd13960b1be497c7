/**
 * The catalog's file: a checkpoint of all entries, followed by the commits since.
 *
 *     header 4096   checksum 4 | magic 4 | salt 4 | synced length 8 | zeroes
 *     frame         checksum 4 | length 31 bits, and the top bit if a commit ends here | entries
 *
 * Numbers are little-endian. A frame's checksum is seeded with the salt and the frame's offset, so it is valid nowhere
 * else.
 *
 * Rule: the synced length advances only after a sync, so a bad frame below it is corruption. Beyond that length,
 * complete commits are valid, and the rest is a torn write.
 */

import { byteView } from '../../base/byte-view.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { DatabaseSource } from '../../formats/database-source.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import {
  EntryTable,
  entryHeaderBytes,
  int32At,
  isLarge,
  type LargeValue,
  smallValueBytesMax,
  type Value,
} from './entry-table.js';

export const headerBytes = 4096;
export const frameHeaderBytes = 8;
const magic = 0x3474_6163;
const endsCommitBit = 1 << 31;

export interface Header {
  readonly salt: number;
  readonly syncedBytes: number;
}

export function encodeHeader({ salt, syncedBytes }: Header): Bytes {
  const { bytes, view } = byteView(new Uint8Array(headerBytes));
  view.setUint32(4, magic, true);
  view.setUint32(8, salt, true);
  view.setFloat64(12, syncedBytes, true);
  view.setUint32(0, checksum(bytes, 4, headerBytes, 0), true);
  return bytes;
}

export function decodeHeader(bytes: Bytes): Header | undefined {
  const { view } = byteView(bytes);
  if (bytes.length !== headerBytes || view.getUint32(4, true) !== magic) return undefined;
  if (view.getUint32(0, true) !== checksum(bytes, 4, headerBytes, 0)) return undefined;
  return { salt: view.getUint32(8, true), syncedBytes: view.getFloat64(12, true) };
}

/** The length of the frame at the start of `bytes`. */
export const frameBytesOf = (bytes: Bytes): number => frameHeaderBytes + (int32At(bytes, 4) & ~endsCommitBit);

const frameChecksum = (frame: Bytes, offset: number, salt: number): number =>
  checksum(frame, 4, frame.length, (salt + offset) >>> 0) | 0;

export const isValidFrame = (frame: Bytes, offset: number, salt: number): boolean =>
  frame.length === frameBytesOf(frame) && int32At(frame, 0) === frameChecksum(frame, offset, salt);

export function sealFrame(frame: Bytes, offset: number, salt: number, endsCommit: boolean): Bytes {
  const { view } = byteView(frame);
  view.setInt32(4, (frame.length - frameHeaderBytes) | (endsCommit ? endsCommitBit : 0), true);
  view.setInt32(0, frameChecksum(frame, offset, salt), true);
  return frame;
}

export const damagedAt = (offset: number): string => `the catalog is damaged at byte ${offset}`;

/** Builds an entry's `Value`. A large value that has no file offset yet is kept in memory until it is written. */
export function entryValueOf(bytes: Bytes, offset?: number): Value {
  const { length } = bytes;
  if (length <= smallValueBytesMax) return bytes;
  const sum = checksum(bytes, 0, length, 0);
  return { bytes: offset === undefined ? new Uint8Array(bytes) : undefined, offset: offset ?? 0, length, sum };
}

/** Returns a value's bytes. The caller owns the result. */
export function bytesOf(value: Value, path: string, read: (large: LargeValue) => Bytes): Bytes {
  if (!isLarge(value)) return value;
  if (value.bytes !== undefined) return value.bytes.slice();
  const bytes = read(value);
  if (checksum(bytes, 0, bytes.length, 0) !== value.sum) throw new DamagedFile(path, damagedAt(value.offset));
  return bytes;
}

export interface ManifestContent extends Header {
  /** The end offset of the last complete commit. */
  readonly length: number;
  readonly records: EntryTable;
  /** The entries that describe value files. Their names start with a zero byte. */
  readonly files: EntryTable;
}

/** Called for each byte range that a salvage skips. */
export type SkipListener = (from: number, to: number) => void;

/**
 * Reads the manifest, and throws `DamagedFile` if it is damaged. With `onSkip`, it continues past damaged frames, which
 * later frames have usually superseded.
 */
export function readManifest(path: string, source: DatabaseSource, onSkip?: SkipListener): ManifestContent {
  const { sizeBytes } = source;
  const head = sizeBytes < headerBytes ? noBytes : source.read(0, headerBytes);
  const header = decodeHeader(head);
  const { salt, syncedBytes } = header ?? { salt: int32At(head, 8) >>> 0, syncedBytes: sizeBytes };
  const frameAt = (offset: number) => {
    const length =
      offset + frameHeaderBytes > sizeBytes ? Infinity : frameBytesOf(source.read(offset, frameHeaderBytes));
    const frame = offset + length > sizeBytes ? undefined : source.read(offset, length);
    return frame && isValidFrame(frame, offset, salt) ? frame : undefined;
  };
  // A salvage can do without the header if the salt in it is intact, which a valid first frame proves.
  const canSkipHeader = () => onSkip !== undefined && frameAt(headerBytes) !== undefined;
  if (header === undefined && !canSkipHeader()) throw new DamagedFile(path, damagedAt(0));
  if (sizeBytes < syncedBytes && !onSkip)
    throw new DamagedFile(path, `bytes ${sizeBytes} to ${syncedBytes} are missing`);
  if (header === undefined) onSkip?.(0, headerBytes);
  // The header may lag behind the last commit. Accept the later frames up to the last one that ends a commit.
  let length = syncedBytes;
  for (let at = length, frame = frameAt(at); frame !== undefined; frame = frameAt(at)) {
    at += frame.length;
    const endsCommit = int32At(frame, 4) < 0;
    if (endsCommit) length = at;
  }
  const isFrameStart = (offset: number) => mayBeginFrame(source, offset) && frameAt(offset) !== undefined;
  const content = { salt, syncedBytes, length, records: new EntryTable(), files: new EntryTable() };
  for (let at = headerBytes; at < length;) {
    const frame = frameAt(at);
    if (frame !== undefined && applyFrame(frame, at, content)) at += frame.length;
    else if (onSkip === undefined) throw new DamagedFile(path, damagedAt(at));
    else {
      const from = at++;
      while (at < length && !isFrameStart(at)) at++;
      onSkip(from, at);
    }
  }
  return content;
}

/** Tests whether a frame could start here by checking its first entry's name, which is much cheaper than a checksum. */
function mayBeginFrame(source: DatabaseSource, offset: number): boolean {
  const nameAt = frameHeaderBytes + entryHeaderBytes;
  if (offset + nameAt + 2 > source.sizeBytes) return false;
  const bytes = source.read(offset, nameAt + 2);
  const [first = 0, second = 0] = bytes.subarray(nameAt);
  const nameBytes = int32At(bytes, frameHeaderBytes);
  return first === 0
    ? nameBytes === 10 || nameBytes === 14
    : nameBytes > 0 && /[a-z]\w/.test(String.fromCharCode(first, second));
}

function applyFrame(frame: Bytes, offset: number, { records, files }: ManifestContent): boolean {
  for (let at = frameHeaderBytes; at < frame.length;) {
    const start = at + entryHeaderBytes;
    const nameEnd = start + int32At(frame, at);
    const length = int32At(frame, at + 4);
    at = nameEnd + Math.max(0, length);
    if (nameEnd <= start || at > frame.length) return false;
    const value = length < 0 ? undefined : entryValueOf(frame.subarray(nameEnd, at), offset + nameEnd);
    (frame[start] === 0 ? files : records).apply(frame.subarray(start, nameEnd), value);
  }
  return true;
}
