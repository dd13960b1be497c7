/** Reads all records of a stopped member's log, one after the other, and says how each of its files ends. */
import { join } from 'node:path';
import { listSegments } from '../../wire/wal/directory.js';
import { type SegmentEnd, SegmentReader } from '../../wire/wal/segment-reader.js';
import { checksum } from '../checksum.js';
import { UnchangedDisk } from './unchanged-disk.js';

export interface LogVisitor {
  file(path: string): void;
  /** The record that `reader` has just read. It began at `offset`. Returns false to read no more. */
  record(reader: SegmentReader, offset: number): boolean;
  end(end: SegmentEnd): void;
}

/** What follows damage in a file is passed over. */
export function readLogRecords(directory: string, visitor: LogVisitor): void {
  const disk = new UnchangedDisk();
  const { segments } = listSegments(disk.list(directory) ?? []);
  const reader = new SegmentReader(checksum);
  for (const segment of segments) {
    const path = join(directory, segment.name);
    const { bytes, length } = disk.read(path, reader.bytes);
    reader.sum = 0;
    reader.open(bytes, length, segment === segments.at(-1));
    visitor.file(path);
    for (let offset = 0; reader.next(); offset = reader.offset) if (!visitor.record(reader, offset)) return;
    if (reader.end !== undefined) visitor.end(reader.end);
  }
}
