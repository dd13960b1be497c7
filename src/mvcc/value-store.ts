/**
 * The interface to the stored revisions. `disk/values/` implements it on disk; many tests use memory.
 *
 * A value is the encoded `mvccpb.KeyValue` of one revision. For a tombstone, it is a `KeyValue` with only the key.
 * Beside the values, the store keeps named records: applied index, compaction revisions, leases, alarms, members.
 *
 * Rules:
 * - Everything written since the last `commit` becomes durable together or not at all, and commits become durable in
 *   order.
 * - Everything written can be read at once, durable or not.
 * - The store is never ahead of the synced log. The member ensures that.
 */

import type { Bytes } from '../base/bytes.js';
import type { DiskSpace } from '../base/storage/disk-space.js';
import type { Checksum } from '../formats/wal/format.js';

/**
 * Called for each value of a scan, with the `tombstone` flag it was appended with. The bytes are valid only during the
 * call. Return false to stop.
 *
 * `skippedBytes` is the cost of skipping the dropped revisions before this one. A scan that runs in slices must charge
 * it along with the value, because a few small values may lie among gigabytes of dropped ones.
 */
export type ValueVisitor<Value = Bytes> = (
  main: number,
  sub: number,
  tombstone: boolean,
  value: Value,
  skippedBytes: number,
) => boolean;

/** A value that a scan has left compressed. It is valid only during the visitor's call. */
export interface CompressedValue {
  /** The length and the CRC-32C are those of the uncompressed value. */
  readonly length: number;
  checksum(): number;
}

/** Hashes whole blocks of live revisions by their stored summaries, so that a scan need not visit those revisions. */
export interface BlockVisitor {
  /** Whether to add a block whose main revisions lie within these bounds. */
  wants(firstMain: number, lastMainMax: number): boolean;
  /** Adds the CRC-32C and the length of the block's part of etcd's hash. `readBytes` is the cost of getting there. */
  add(checksum: number, bytes: number, readBytes: number): void;
}

/**
 * Called for each record of a scan. The bytes are valid only during the call. There may be millions of records: return
 * false to stop.
 */
export type RecordVisitor = (key: Bytes, value: Bytes) => unknown;

/**
 * All values and records as they were at one moment, for a reader that takes many turns. Later drops, changes and
 * replacements do not affect it. An open view keeps disk space from being freed, so close it as soon as possible.
 */
export interface ValuesView {
  /** Like `ValueStore.scan`. With `lengthsOnly`, only the values' lengths are valid, which skips decompression. */
  scan(main: number, sub: number, endMain: number, visit: ValueVisitor, lengthsOnly?: boolean): void;
  /** Like `ValueStore.scanRecords`. */
  scanRecords(bucket: string, visit: RecordVisitor, from?: Bytes): void;
  /** Releases the view's records. Its values can still be read. */
  closeRecords(): void;
  close(): void;
}

export interface ValueStore {
  /** The disks that the values and their log are on. A store in memory has none. */
  readonly space?: DiskSpace | undefined;
  /** The memory used to locate the values on disk. */
  readonly memoryBytes?: number;
  /** The size of the files as they are stored. `sizeBytes` counts uncompressed bytes. */
  readonly diskBytes?: number;
  /** The size of the dropped rows that still take space. */
  readonly backlogBytes?: number;
  /** A faster CRC-32C than the core has, for hashing the values. */
  readonly checksum?: Checksum;
  /** Adds a revision, and copies its value. Revisions arrive in ascending order. */
  append(main: number, sub: number, tombstone: boolean, value: Bytes): void;
  /** The value of a revision, or undefined if the store does not have it. Valid until the next call to the store. */
  get(main: number, sub: number): Bytes | undefined;
  /** Visits revisions in order from (main, sub) up to `endMain` (exclusive), until the visitor returns false. */
  scan(main: number, sub: number, endMain: number, visit: ValueVisitor): void;
  /** Like `scan`, with the same integrity checks, but may leave values compressed, and offers blocks to `blocks`. */
  scanPacked?(
    main: number,
    sub: number,
    endMain: number,
    visit: ValueVisitor<Bytes | CompressedValue>,
    blocks?: BlockVisitor,
  ): void;
  /** Removes a revision. Only compaction does this. Passing the value's `length` may save a disk read. */
  drop(main: number, sub: number, tombstone: boolean, length?: number): void;

  /** Reads a record. Bucket and key are those of etcd's backend (`meta`/`consistent_index`, `lease`/8 bytes...). */
  getRecord(bucket: string, key: Bytes): Bytes | undefined;
  setRecord(bucket: string, key: Bytes, value: Bytes): void;
  deleteRecord(bucket: string, key: Bytes): void;
  /** Visits records in key order, starting at `from` or at the first one, until the visitor returns false. */
  scanRecords(bucket: string, visit: RecordVisitor, from?: Bytes): void;

  /**
   * Opens a view of the current content. If the store needs the disk space that the view pins, it closes the view and
   * calls `onEvicted`.
   */
  view(onEvicted: () => void): ValuesView;
  /**
   * Evicts views, oldest first, until the size in use plus the size pinned by views is below `bytes`. If evicting all
   * views would not be enough, evicts none and returns false.
   */
  shrinkBelow(bytes: number): boolean;

  /** Starts to make everything written so far durable. `done` is called in a later turn. Commits finish in order. */
  commit(done: () => void): void;
  /** etcd's dbSize and dbSizeInUse. `sizeBytes` includes the space that is only pinned by views. */
  sizeBytes(): number;
  sizeInUseBytes(): number;
}
