/**
 * Encodes records as frames, one after the other in one buffer. Data is copied once and its checksum computed in place.
 *
 * The checksum precedes the data and is a varint, so its length is known only after the data has been read. Fifteen
 * checksums out of sixteen take five bytes, so five are reserved, and the data is moved in the remaining case.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { varintSize, type Writer } from '../../wire/proto/writer.js';
import { entrySize, hardStateSize, writeEntry, writeHardState } from '../../wire/raftpb/codec.js';
import type { Entry, HardState } from '../../wire/raftpb/types.js';
import { type Checksum, frameHeaderBytes, type RecordType, recordType } from './format.js';
import { positionSize, type SnapshotPosition, writeSnapshotRecord } from './records.js';

/** Bytes before the data's length: three tags (type, crc, data), one for the type, and five for the crc. */
const recordHeadBytes = 9;
/** The most that a frame adds to its data: frame header, record head, length varint and padding. */
const frameOverheadBytesMax = frameHeaderBytes + recordHeadBytes + 5 + 7;

export class WalEncoder {
  #start = 0;
  #dataStart = 0;

  /** `crc` is the running CRC of everything encoded before. */
  constructor(
    readonly checksum: Checksum,
    public crc: number,
  ) {}

  entry(writer: Writer, entry: Entry): void {
    const size = entrySize(entry);
    this.#begin(writer, size);
    writeEntry(writer, entry);
    this.#end(writer, recordType.entry, size);
  }

  hardState(writer: Writer, state: HardState): void {
    const size = hardStateSize(state);
    this.#begin(writer, size);
    writeHardState(writer, state);
    this.#end(writer, recordType.state, size);
  }

  snapshot(writer: Writer, position: SnapshotPosition): void {
    const size = positionSize(position);
    this.#begin(writer, size);
    writeSnapshotRecord(writer, position);
    this.#end(writer, recordType.snapshot, size);
  }

  metadata(writer: Writer, metadata: Bytes): void {
    this.#begin(writer, metadata.length);
    writer.raw(metadata, 0, metadata.length);
    this.#end(writer, recordType.metadata, metadata.length);
  }

  /** Starts a segment with the running checksum, so that it can be read without the segments before it. */
  crcRecord(writer: Writer): void {
    const start = writer.at;
    writer.reserve(frameOverheadBytesMax);
    writer.at += frameHeaderBytes;
    this.#writeTypeAndCrc(writer, recordType.crc);
    finishFrame(writer, start);
  }

  #begin(writer: Writer, dataBytes: number): void {
    writer.reserve(dataBytes + frameOverheadBytesMax);
    this.#start = writer.at;
    writer.at += frameHeaderBytes + recordHeadBytes + varintSize(dataBytes);
    this.#dataStart = writer.at;
  }

  #end(writer: Writer, type: RecordType, size: number): void {
    const end = writer.at;
    check(end === this.#dataStart + size, 'a record is as long as it was measured');
    this.crc = this.checksum(writer.bytes, this.#dataStart, end, this.crc);
    writer.at = this.#start + frameHeaderBytes;
    this.#writeTypeAndCrc(writer, type);
    writer.bytes[writer.at++] = 0x1a;
    writer.varint(size);
    if (writer.at !== this.#dataStart) writer.bytes.copyWithin(writer.at, this.#dataStart, end);
    writer.at += size;
    finishFrame(writer, this.#start);
  }

  #writeTypeAndCrc(writer: Writer, type: RecordType): void {
    const bytes = writer.bytes;
    bytes[writer.at++] = 0x08;
    bytes[writer.at++] = type;
    bytes[writer.at++] = 0x10;
    writer.varint64(this.crc, 0);
  }
}

/** Completes the frame that starts at `start`: appends its padding and fills in its length. */
function finishFrame(writer: Writer, start: number): void {
  const bytes = writer.bytes;
  const length = writer.at - start - frameHeaderBytes;
  const padding = -length & 7;
  // Writing past the end of a typed array loses the bytes without an error.
  check(writer.at + padding <= bytes.length, 'the room reserved for a frame includes its padding');
  for (let i = 0; i < padding; i++) bytes[writer.at++] = 0;
  bytes[start] = length;
  bytes[start + 1] = length >>> 8;
  bytes[start + 2] = length >>> 16;
  bytes[start + 3] = length >>> 24;
  bytes[start + 4] = 0;
  bytes[start + 5] = 0;
  bytes[start + 6] = 0;
  bytes[start + 7] = padding === 0 ? 0 : 0x80 | padding;
}
