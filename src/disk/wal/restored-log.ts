/**
 * Recognizes the log of a member that was restored from a snapshot file. Such a log starts at the first entry like any
 * other, but replaying it does not reproduce the restored data.
 *
 *     new member         entries with the first members, then requests
 *     restored member    entries with the first members, then a snapshot at the last of them, then requests
 */
import { join } from 'node:path';
import { clusterIdOf } from '../../cluster/ids.js';
import { listSegments, type Segment } from '../../formats/wal/directory.js';
import { recordType, segmentName } from '../../formats/wal/format.js';
import { decodeMetadata, decodeSnapshotRecord, type SnapshotPosition } from '../../formats/wal/records.js';
import { SegmentReader } from '../../formats/wal/segment-reader.js';
import { SegmentWindow } from '../../formats/wal/segment-window.js';
import { decodeEntry, decodeHardState } from '../../wire/raftpb/codec.js';
import { entryType } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import type { RestoredSegment } from '../offline/copied-restore-plan.js';
import { ReadOnlyDisk } from '../offline/read-only-disk.js';

const disk = new ReadOnlyDisk();
/** The read size. It is small, because startup usually needs only the first few records. */
const windowBytes = 64 << 10;

/** Whether a restore created the log. `directory` must still contain the first segment. */
export function isRestoredLog(directory: string): boolean {
  const [first] = listSegments(disk.list(directory) ?? []).segments;
  return first !== undefined && readSegment(join(directory, first.name), false).restored !== undefined;
}

/**
 * Describes the first segment of a restored log. Returns undefined for any other log, or if the segment is damaged.
 * Unless `evenIfUsed`, it also returns undefined for a used log with one segment, so that most starts do not read the
 * segment twice.
 */
export function restoredSegmentIn(directory: string, { evenIfUsed = false } = {}): RestoredSegment | undefined {
  const [first, second] = listSegments(disk.list(directory) ?? []).segments;
  if (first?.name !== segmentName(0, 0)) return undefined;
  const found = readSegment(join(directory, first.name), evenIfUsed || second !== undefined);
  const { restored, clusterId, lastIndex, isUnused, isComplete } = found;
  if (restored === undefined || !isComplete) return undefined;
  return {
    restoredIndex: restored.index,
    lastIndex,
    isUnused,
    // etcd derives the cluster ID from the voters alone. Quorate's restore also mixes in the snapshot's digest.
    isByEtcd: clusterId === clusterIdOf(restored.confState?.voters ?? []),
    later: second === undefined ? 'none' : isForeign(directory, second, found) ? 'foreign' : 'continuing',
  };
}

function isForeign(directory: string, later: Segment, first: { lastIndex: number; sum: number }): boolean {
  if (later.sequence !== 1 || later.firstIndex !== first.lastIndex + 1) return true;
  // A segment begins with the checksum of all earlier ones.
  const reader = new SegmentReader(checksum);
  for (const _ of new SegmentWindow(disk, windowBytes).records(join(directory, later.name), reader, true))
    return reader.type === recordType.crc && reader.crc !== first.sum;
  return false;
}

function readSegment(path: string, evenIfUsed: boolean) {
  const found = {
    restored: undefined as SnapshotPosition | undefined,
    clusterId: undefined as bigint | undefined,
    lastIndex: 0,
    isUnused: true,
    isComplete: false,
    sum: 0,
  };
  const reader = new SegmentReader(checksum);
  for (const _ of new SegmentWindow(disk, windowBytes).records(path, reader, true)) {
    const data = [reader.bytes, reader.dataStart, reader.dataEnd] as const;
    if (reader.type === recordType.metadata)
      found.clusterId = decodeMetadata(reader.bytes.slice(reader.dataStart, reader.dataEnd))?.clusterId;
    else if (reader.type === recordType.snapshot) {
      const position = decodeSnapshotRecord(...data);
      if (position !== undefined && position.index > 0) found.restored ??= position;
      found.lastIndex = Math.max(found.lastIndex, position?.index ?? 0);
    } else if (reader.type === recordType.state) {
      const state = decodeHardState(...data);
      if (typeof state === 'number' || state.term > 1) found.isUnused = false;
    } else if (reader.type === recordType.entry) {
      const entry = decodeEntry(...data);
      if (typeof entry === 'number') return found;
      if (found.restored !== undefined) found.isUnused = false;
      else if (entry.type === entryType.normal && entry.data.length > 0) return found;
      found.lastIndex = entry.index;
    }
    if (found.restored !== undefined && !found.isUnused && !evenIfUsed) return found;
  }
  return { ...found, isComplete: reader.end?.kind === 'clean', sum: reader.crc };
}
