/**
 * Encodes and decodes the WAL's snapshot and metadata records. Entries and hard states are in `raftpb/`. A field whose
 * value is zero may be present or omitted: etcd before 3.7 always wrote it.
 */
import type { Bytes } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { bytesFieldSize, varintSize, Writer } from '../../wire/proto/writer.js';
import { confStateSize, decodeConfState, writeConfState } from '../../wire/raftpb/codec-snapshot.js';
import type { ConfState } from '../../wire/raftpb/types.js';

/** The member that owns the log. */
export interface WalMetadata {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

/** A snapshot's position in the log. `confState` is missing in the record with which etcd starts a log. */
export interface SnapshotPosition {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState | undefined;
}

/** Returns undefined when the bytes are not valid metadata. */
export function decodeMetadata(bytes: Bytes): WalMetadata | undefined {
  const reader = new Reader();
  reader.open(bytes, 0, bytes.length);
  let memberId = 0n;
  let clusterId = 0n;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag())
    switch (tag) {
      case 0x08:
        memberId = reader.unsignedBigint();
        break;
      case 0x10:
        clusterId = reader.unsignedBigint();
        break;
      default:
        reader.skip(tag);
    }
  if (reader.failure !== decodeFailure.none) return undefined;
  return { memberId: memberId as MemberId, clusterId: clusterId as ClusterId };
}

export function metadataBytes(metadata: WalMetadata): Bytes {
  const writer = new Writer(32);
  writer.byte(0x08);
  writer.uint64(metadata.memberId);
  writer.byte(0x10);
  writer.uint64(metadata.clusterId);
  return writer.copy();
}

/** Encodes a snapshot record. Like etcd, it writes zero fields too. */
export function writeSnapshotRecord(writer: Writer, position: SnapshotPosition): void {
  writer.byte(0x08);
  writer.varint(position.index);
  writer.byte(0x10);
  writer.varint(position.term);
  if (position.confState === undefined) return;
  writer.byte(0x1a);
  writer.varint(confStateSize(position.confState));
  writeConfState(writer, position.confState);
}

export function positionSize(position: SnapshotPosition): number {
  const size = 2 + varintSize(position.index) + varintSize(position.term);
  return position.confState === undefined ? size : size + bytesFieldSize(confStateSize(position.confState));
}

/** Returns undefined when the bytes are not a valid position. */
export function decodeSnapshotRecord(bytes: Bytes, start: number, end: number): SnapshotPosition | undefined {
  const reader = new Reader();
  reader.open(bytes, start, end);
  let index = 0;
  let term = 0;
  let confState: ConfState | undefined;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag())
    switch (tag) {
      case 0x08:
        index = reader.uint64();
        break;
      case 0x10:
        term = reader.uint64();
        break;
      case 0x1a: {
        const stop = reader.bytesField();
        const decoded = decodeConfState(bytes, reader.fieldStart, stop);
        if (typeof decoded === 'number') return undefined;
        confState = decoded;
        break;
      }
      default:
        reader.skip(tag);
    }
  return reader.failure === decodeFailure.none ? { index, term, confState } : undefined;
}
