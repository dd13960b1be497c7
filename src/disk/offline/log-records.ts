/** Reads all records of a stopped member's log in order, and reports how each segment ends. */
import { join } from 'node:path';
import { listSegments } from '../../formats/wal/directory.js';
import { type SegmentEnd, SegmentReader } from '../../formats/wal/segment-reader.js';
import { checksum } from '../checksum.js';
import { ReadOnlyDisk } from './read-only-disk.js';

export interface LogVisitor {
  file(path: string): void;
  /** Called for the record that `reader` has just read, which starts at `offset`. Return false to stop. */
  record(reader: SegmentReader, offset: number): boolean;
  end(end: SegmentEnd): void;
}

/** Visits every record. After damage, the rest of that segment is skipped. */
export function readLogRecords(directory: string, visitor: LogVisitor): void {
  const disk = new ReadOnlyDisk();
  const { segments } = listSegments(disk.list(directory) ?? []);
  const reader = new SegmentReader(checksum);
  for (const segment of segments) {
    const path = join(directory, segment.name);
    const { bytes, length } = disk.read(path, reader.bytes);
    reader.crc = 0;
    reader.open(bytes, length, segment === segments.at(-1));
    visitor.file(path);
    for (let offset = 0; reader.next(); offset = reader.offset) if (!visitor.record(reader, offset)) return;
    if (reader.end !== undefined) visitor.end(reader.end);
  }
}
