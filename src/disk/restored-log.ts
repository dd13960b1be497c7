/**
 * Recognizes the log of a member that was restored from a snapshot file. Like every log, it begins at the first entry.
 * But its entries do not contain the restored data.
 *
 *     new member         entries with the first members, then requests
 *     restored member    entries with the first members, then a snapshot at the last of them, then requests
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { decodeEntry } from '../wire/raftpb/codec.js';
import { entryType } from '../wire/raftpb/types.js';
import { parseSegmentName, recordType } from '../wire/wal/format.js';
import { decodePosition } from '../wire/wal/records.js';
import { SegmentReader } from '../wire/wal/segment-reader.js';
import { checksum } from './checksum.js';
import { ReadOnlyDisk } from './offline/read-only-disk.js';

/** `directory` must contain the first log segment. */
export function isRestoredLog(directory: string): boolean {
  const first = readdirSync(directory)
    .filter((name) => parseSegmentName(name) !== undefined)
    .sort()[0];
  if (first === undefined) return false;
  const { bytes, length } = new ReadOnlyDisk().read(join(directory, first));
  const reader = new SegmentReader(checksum);
  reader.open(bytes, length, true);
  while (reader.next()) {
    const data = [reader.bytes, reader.dataStart, reader.dataEnd] as const;
    if (reader.type === recordType.snapshot && (decodePosition(...data)?.index ?? 0) > 0) return true;
    if (reader.type !== recordType.entry) continue;
    const entry = decodeEntry(...data);
    if (typeof entry === 'number' || (entry.type === entryType.normal && entry.data.length > 0)) return false;
  }
  return false;
}
