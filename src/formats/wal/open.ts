/**
 * Opens an existing log or creates a new one. Both return what a member needs to start and the position at which
 * writing continues.
 *
 * A torn tail is cut off once, and a copy is kept as `<segment>.broken`. Any other damage fails the open with the file,
 * the position and a way to recover, because the unreadable part may have been acknowledged to a client or counted in a
 * quorum.
 */

import type { Bytes } from '../../base/bytes.js';
import { noMember } from '../../base/ids.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Entry, HardState } from '../../wire/raftpb/types.js';
import { listSegments, type Segment, selectSegments, temporaryNames } from './directory.js';
import { type Disk, DiskFailure } from './disk.js';
import { WalEncoder } from './encoder.js';
import { type Checksum, frameHeaderBytes, parentOf, segmentBytes, segmentName } from './format.js';
import type { SnapshotPosition } from './records.js';
import { type DroppedRequest, type PayloadLimits, type StartPosition, WalReplay } from './replay.js';
import { type SegmentEnd, SegmentReader } from './segment-reader.js';
import { SegmentWindow } from './segment-window.js';

/** The position at which writing continues. */
export interface WalTail {
  readonly directory: string;
  /** All segments in the directory. The last one is written to. */
  readonly segments: readonly Segment[];
  readonly offset: number;
  readonly crc: number;
  /** Index of the last entry or snapshot written. */
  readonly lastIndex: number;
  readonly hardState: HardState;
  readonly metadata: Bytes;
}

/** A torn write that was cut off. The bytes in `[offset, writtenTo)` are kept in `<file>.broken`. */
export interface WalRepair {
  readonly file: string;
  readonly offset: number;
  readonly writtenTo: number;
}

export interface OpenedWal {
  readonly tail: WalTail;
  readonly hardState: HardState;
  /** The newest committed snapshot. `entries` start after it. */
  readonly snapshot: SnapshotPosition;
  /** All snapshots recorded in the segments that were read, oldest first. */
  readonly snapshots: readonly SnapshotPosition[];
  readonly entries: Entry[];
  /** Entries up to this index may lack their data: see `PayloadLimits`. */
  readonly omittedTo?: number;
  /** Up to this index, the files may hold different entries with the same index and term: see `WalReplay`. */
  readonly ambiguousTo?: number;
  readonly lastDroppedRequest?: DroppedRequest | undefined;
  readonly repaired: WalRepair | undefined;
  /** Names in the directory that do not belong there. */
  readonly ignored: readonly string[];
}

export interface WalOpenError {
  /** One line, with etcd's wording where etcd has the same error. */
  readonly text: string;
  readonly file: string | undefined;
  readonly offset: number | undefined;
}

export type WalOpenResult =
  { readonly ok: true; readonly wal: OpenedWal } | { readonly ok: false; readonly refusal: WalOpenError };

export interface OpenOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly checksum: Checksum;
  /** Where to start. Defaults to the newest committed snapshot. */
  readonly from?: StartPosition;
  /**
   * Treats the first damage as the end of the log. This is only for tools that rescue what can be read, and never for a
   * member, which could then forget its votes.
   */
  readonly untilDamage?: boolean;
  /**
   * The last entry that the member is known to have applied. If set, the open fails when the log's tail is missing,
   * unless that looks like a torn write.
   */
  readonly applied?: number | undefined;
  /** Limits how much entry data is loaded into memory. By default, all of it is. */
  readonly payloads?: PayloadLimits | undefined;
  /** Tests use smaller segments. */
  readonly segmentBytes?: number;
}

/** How to recover from any damage to a member's files. */
export const damageAdvice =
  'keep its files; if the other members have a quorum without it, remove this member and add it again; ' +
  'alone, restore a backup with `quorateutl snapshot restore`';

/** Whether the directory contains a log. */
export function walExists(disk: Disk, directory: string): boolean {
  return listSegments(disk.list(directory) ?? []).segments.length > 0;
}

/**
 * Creates a log. The first segment is synced and then renamed into place, so creation is atomic. The directory may be a
 * mount point or a link, and may hold other files, so it is never replaced.
 */
export function createWal(options: OpenOptions, metadata: Bytes): OpenedWal {
  const { disk, directory, checksum } = options;
  const tempPath = `${directory}/${temporaryNames[0]}`;
  disk.makeDirectoryNow(directory);
  disk.removeNow(tempPath);
  const name = segmentName(0, 0);
  const writer = new Writer();
  const encoder = new WalEncoder(checksum, 0);
  const snapshot: SnapshotPosition = { index: 0, term: 0, confState: undefined };
  encoder.crcRecord(writer);
  encoder.metadata(writer, metadata);
  encoder.snapshot(writer, snapshot);
  const file = disk.open(tempPath);
  file.truncateNow(options.segmentBytes ?? segmentBytes);
  file.writeNow(writer.bytes, writer.at, 0);
  file.syncNow();
  file.close();
  disk.renameNow(tempPath, `${directory}/${name}`);
  disk.syncDirectoryNow(directory);
  disk.syncDirectoryNow(parentOf(directory));
  const hardState: HardState = { term: 0, vote: noMember, commit: 0 };
  const segments = [{ name, sequence: 0, firstIndex: 0 }];
  const tail: WalTail = { directory, segments, offset: writer.at, crc: encoder.crc, lastIndex: 0, hardState, metadata };
  return { tail, hardState, snapshot, snapshots: [snapshot], entries: [], repaired: undefined, ignored: [] };
}

export function openWal(options: OpenOptions): WalOpenResult {
  const { disk, directory } = options;
  const listed = listSegments(disk.list(directory) ?? []);
  const selected = selectSegments(listed.segments, options.from?.index);
  if (typeof selected === 'string') return openFailure(selected);
  const reader = new SegmentReader(options.checksum);
  const replay = new WalReplay(options.from, options.payloads);
  const end = readSegments(options, selected, reader, replay);
  if ('error' in end) return { ok: false, refusal: end.error };
  const failure = replay.finish();
  if (failure !== undefined) return openFailure(failure);
  const { from } = options;
  const snapshot =
    from === undefined ? replay.newestSnapshot() : replay.snapshots.findLast(({ index }) => index === from.index);
  const last = selected.at(-1);
  if (replay.metadata === undefined || snapshot === undefined || last === undefined)
    return openFailure('wal: no metadata or committed snapshot found');
  const endError = checkLogEnd(options, {
    reader,
    replay,
    end: end.end,
    wasRepaired: listed.ignored.includes(`${last.name}.broken`),
  });
  if (endError !== undefined) return { ok: false, refusal: damageError(endError, last.name, end.end.offset) };
  const repaired = end.end.kind === 'torn' ? truncateTornTail(disk, directory, last.name, end.end) : undefined;
  if (repaired === undefined) trimPartialHeader(disk, `${directory}/${last.name}`, end.end.offset);
  if (options.applied !== undefined) restoreSegmentLength(options, `${directory}/${last.name}`, reader);
  for (const name of listed.temporary) disk.removeNow(`${directory}/${name}`);
  const tail: WalTail = {
    directory,
    // Segments below a gap are never read. The next purge removes them.
    segments: listed.segments,
    offset: end.end.offset,
    crc: reader.crc,
    lastIndex: replay.lastIndex,
    hardState: replay.hardState,
    metadata: replay.metadata,
  };
  const { hardState, snapshots, entries, omittedTo, ambiguousTo, lastDroppedRequest } = replay;
  return {
    ok: true,
    wal: {
      tail,
      hardState,
      snapshot,
      snapshots,
      entries,
      omittedTo,
      ambiguousTo,
      lastDroppedRequest,
      repaired,
      ignored: listed.ignored,
    },
  };
}

/**
 * Opens the log at the newest snapshot that has a file. Falls back to the newest snapshot recorded in the log in two
 * cases: the log lacks the file's record (the file is written first), or the log records a later snapshot from the
 * leader whose file is lost, and no entries lead up to it.
 */
export function openWalAt(options: OpenOptions, newest: StartPosition | undefined): WalOpenResult {
  if (newest === undefined) return openWal(options);
  const result = openWal({ ...options, from: newest });
  return result.ok && !endsBeforeSnapshot(result.wal) ? result : openWal(options);
}

function endsBeforeSnapshot({ snapshot, snapshots, entries, hardState }: OpenedWal): boolean {
  const lastIndex = entries.at(-1)?.index ?? snapshot.index;
  return snapshots.some(({ index }) => index > lastIndex && index <= hardState.commit);
}

interface LogEnd {
  /** At the end of the last segment. */
  readonly reader: SegmentReader;
  readonly replay: WalReplay;
  readonly end: SegmentEnd;
  /** Whether a `.broken` copy exists. A short segment is then expected, because etcd's repair truncates it. */
  readonly wasRepaired: boolean;
}

/** Returns an error if there is evidence that records are missing after the last one. */
function checkLogEnd(options: OpenOptions, { reader, replay, end, wasRepaired }: LogEnd): string | undefined {
  if (options.applied === undefined) return undefined;
  const last = replay.entries.at(-1)?.index ?? replay.lastIndex;
  const knownCommitted = Math.max(options.applied, replay.hardState.commit);
  if (knownCommitted > Math.max(last, replay.lastIndex))
    return `the end of the log is missing: it stops at entry ${last}, but entry ${knownCommitted} was committed`;
  const hasEndMarker = end.kind === 'clean' && end.offset + frameHeaderBytes <= reader.length;
  return isSegmentShort(options, reader) && !hasEndMarker && !wasRepaired ? 'the file is truncated' : undefined;
}

/** Whether the segment is shorter than its preallocated length. */
const isSegmentShort = (options: OpenOptions, reader: SegmentReader): boolean =>
  reader.length + frameHeaderBytes < (options.segmentBytes ?? segmentBytes);

/** Restores the full length of a segment that has lost only zeroes, so that a later truncation can be detected. */
function restoreSegmentLength(options: OpenOptions, path: string, reader: SegmentReader): void {
  if (!isSegmentShort(options, reader)) return;
  const file = options.disk.open(path);
  file.truncateNow(options.segmentBytes ?? segmentBytes);
  file.close();
}

type ReadEnd = { readonly end: SegmentEnd } | { readonly error: WalOpenError };

/** Reads all segments into `replay`. */
function readSegments(
  { disk, directory, untilDamage = false }: OpenOptions,
  segments: readonly Segment[],
  reader: SegmentReader,
  replay: WalReplay,
): ReadEnd {
  const window = new SegmentWindow(disk);
  for (const segment of segments) {
    const last = segment === segments.at(-1);
    for (const before of window.records(`${directory}/${segment.name}`, reader, last)) {
      const failure = replay.take(reader);
      if (failure === undefined) continue;
      return untilDamage ? endAt(before) : { error: damageError(failure, segment.name, before) };
    }
    const end = reader.end as SegmentEnd;
    if (end.kind === 'damaged')
      return untilDamage ? endAt(end.offset) : { error: damageError(end.reason, segment.name, end.offset) };
    if (last) return { end };
  }
  return { error: { text: 'wal: file not found', file: undefined, offset: undefined } };
}

const endAt = (offset: number): ReadEnd => ({ end: { kind: 'clean', offset } });

function damageError(reason: string, file: string, offset: number): WalOpenError {
  return { text: `${reason}: in file '${file}' at position: ${offset}; ${damageAdvice}`, file, offset };
}

function openFailure(text: string): WalOpenResult {
  return { ok: false, refusal: { text, file: undefined, offset: undefined } };
}

/** Truncates trailing zeroes that are too few for a frame header, which etcd would repair as a torn header. */
function trimPartialHeader(disk: Disk, path: string, offset: number): void {
  const file = disk.open(path);
  const left = file.sizeBytes - offset;
  if (left > 0 && left < frameHeaderBytes) file.truncateNow(offset);
  file.close();
}

/** Copies a torn segment to `<segment>.broken`. Nothing reads the copy, so it is left empty if the disk is full. */
function saveBrokenCopy(disk: Disk, segment: string, length: number): void {
  const path = `${segment}.broken`;
  disk.removeNow(path);
  const copy = disk.open(path);
  try {
    if (disk.isLowOnSpace?.() !== true) new SegmentWindow(disk).copy(segment, copy, length);
  } catch (cause) {
    if (!(cause instanceof DiskFailure) || cause.code === 'EIO') throw cause;
    copy.truncateNow(0);
  }
  copy.syncNow();
  copy.close();
}

/** Cuts the torn end off a segment, and fills its place with zeroes. */
function truncateTornTail(
  disk: Disk,
  directory: string,
  name: string,
  end: { readonly offset: number; readonly writtenTo: number },
): WalRepair {
  const path = `${directory}/${name}`;
  saveBrokenCopy(disk, path, end.writtenTo);
  disk.syncDirectoryNow(directory);
  const file = disk.open(path);
  const { sizeBytes } = file;
  file.truncateNow(end.offset);
  file.syncNow();
  if (sizeBytes - end.offset >= frameHeaderBytes) file.truncateNow(sizeBytes);
  file.close();
  return { file: name, offset: end.offset, writtenTo: end.writtenTo };
}
