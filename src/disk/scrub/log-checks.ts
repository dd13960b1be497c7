/**
 * Checks the log segments and the `.snap` files. Segments are read in slices. The active one is checked only up to its
 * length when the check began.
 */

import { join } from 'node:path';
import { SegmentChunks } from '../../formats/wal/segment-chunks.js';
import { lastWritten, SegmentReader } from '../../formats/wal/segment-reader.js';
import { decodeSnapFile } from '../../formats/wal/snap-file.js';
import type { WalWriter } from '../../formats/wal/writer.js';
import { checksum } from '../checksum.js';
import { readFileSize } from '../io.js';
import { nodeIo } from '../node-io.js';
import { checkRecord, EntrySequence } from '../offline/verify/verify-log.js';
import { type FileCheck, type ReadFile, sliceBytes } from './file-check.js';

export type WrittenLog = Pick<WalWriter, 'segments' | 'writtenTo'>;

export function* segmentChecks(directory: string, log: WrittenLog, io = nodeIo): Generator<FileCheck> {
  /** The final checksum of each fully read segment. The next segment's checksum must continue from it. */
  const finalCrcs = new Map<number, number>();
  for (const segment of [...log.segments]) {
    const path = join(directory, segment.name);
    const run = async (read: ReadFile) => {
      const isLast = segment === log.segments.at(-1);
      const reader = new SegmentReader(checksum, finalCrcs.get(segment.sequence - 1));
      const end = isLast ? log.writtenTo : await readFileSize(io, path);
      const problem = await checkSegment(reader, read, { end, allowsZeroTail: !isLast });
      if (problem === undefined && !isLast) finalCrcs.set(segment.sequence, reader.crc);
      return problem;
    };
    yield { path, isInUse: () => log.segments.includes(segment), run };
  }
}

interface Extent {
  readonly end: number;
  /** A finished segment that etcd wrote may end with zeroes. */
  readonly allowsZeroTail: boolean;
}

async function checkSegment(reader: SegmentReader, read: ReadFile, extent: Extent): Promise<string | undefined> {
  const { end } = extent;
  const sequence = new EntrySequence();
  const chunks = new SegmentChunks(reader);
  const at = (problem: string, offset = chunks.offset) => `at byte ${offset}: ${problem}`;
  if (end === 0) return at('the file is empty');
  while (chunks.offset < end) {
    if (chunks.offset + chunks.frameBytes > end) return at('a record is longer than the rest of the file');
    const length = Math.min(Math.max(sliceBytes, chunks.frameBytes), end - chunks.offset);
    const bytes = await read(chunks.offset, length);
    if (bytes.length < length) return at('the file is truncated');
    chunks.feed(bytes);
    let step = chunks.next();
    for (; step === 'record'; step = chunks.next()) {
      const problem = checkRecord(reader, sequence);
      if (problem !== undefined) return at(problem, chunks.recordOffset);
    }
    if (step === 'unreadable')
      return at(reader.end?.kind === 'damaged' ? reader.end.reason : 'the record cannot be read');
    if (step === 'end')
      return (await isZeroTail(read, chunks.offset, extent)) ? undefined : at('found zeroes instead of a record');
  }
  return undefined;
}

async function isZeroTail(read: ReadFile, offset: number, { end, allowsZeroTail }: Extent): Promise<boolean> {
  if (!allowsZeroTail || offset === 0) return false;
  for (let at = offset; at < end; at += sliceBytes) {
    const bytes = await read(at, sliceBytes);
    if (lastWritten(bytes, 0, bytes.length) > 0) return false;
  }
  return true;
}

export async function* snapChecks(folder: string, io = nodeIo): AsyncGenerator<FileCheck> {
  for (const name of (await io.list(folder)).filter((each) => each.endsWith('.snap') && !each.startsWith('tmp'))) {
    const path = join(folder, name);
    const run = async (read: ReadFile) => {
      const bytes = await read(0, await readFileSize(io, path));
      const decoded = decodeSnapFile(bytes, bytes.length, checksum);
      return decoded.ok ? undefined : decoded.text;
    };
    // Warm the inode cache, so that the synchronous `exists` does not block on the disk.
    await readFileSize(io, path).catch(() => 0);
    yield { path, isInUse: () => io.exists(path), run };
  }
}
