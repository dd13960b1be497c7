/**
 * Checks the log of a stopped member. Each segment is read separately, so that damage in one does not hide damage in
 * the next. Then the log is opened as at startup, without changing it.
 */

import { join } from 'node:path';
import { idToHex } from '../../../base/ids.js';
import { listSegments, type Segment } from '../../../formats/wal/directory.js';
import {
  segmentBytes as defaultSegmentBytes,
  frameHeaderBytes,
  recordType,
  segmentName,
} from '../../../formats/wal/format.js';
import type { OpenedWal } from '../../../formats/wal/open.js';
import { decodeMetadata, decodeSnapshotRecord } from '../../../formats/wal/records.js';
import { withoutPayloads } from '../../../formats/wal/replay.js';
import { lastWritten, SegmentReader } from '../../../formats/wal/segment-reader.js';
import { decodeEntry, decodeHardState } from '../../../wire/raftpb/codec.js';
import type { Snapshot } from '../../../wire/raftpb/types.js';
import { checksum } from '../../checksum.js';
import { ReadOnlyDisk } from '../read-only-disk.js';
import { openStoppedLog } from '../stopped-log.js';
import type { Findings } from './findings.js';

const disk = new ReadOnlyDisk();

export interface VerifyLogOptions {
  readonly directory: string;
  /** The newest snapshot that has a file. */
  readonly newest: Snapshot | undefined;
  /** The minimum size of a segment. */
  readonly segmentBytes: number | undefined;
}

/** Verifies the log. Returns it as startup would read it, or undefined if the member cannot start from it. */
export function verifyLog(
  { directory, newest, segmentBytes = defaultSegmentBytes }: VerifyLogOptions,
  findings: Findings,
): OpenedWal | undefined {
  const { segments } = listSegments(disk.list(directory) ?? []);
  if (segments.length === 0) {
    findings.addDamage('log', directory, 'there is no log (if the member had a --wal-dir, pass it here too)');
    return undefined;
  }
  const before = findings.all.length;
  verifySegments({ directory, segmentBytes }, segments, findings);
  const log = openStoppedLog(directory, newest?.metadata, false, withoutPayloads);
  if (typeof log !== 'string') return log;
  // Prefer the findings for individual segments, which are more specific.
  if (findings.all.slice(before).every(({ severity }) => severity === 'harmless'))
    findings.addDamage('log', directory, log);
  return undefined;
}

function verifySegments(
  { directory, segmentBytes }: { readonly directory: string; readonly segmentBytes: number },
  segments: readonly Segment[],
  findings: Findings,
): void {
  const reader = new SegmentReader(checksum);
  /** The final checksum of the previous segment, if it was fully readable. */
  let previousCrc: number | undefined;
  const sequence = new EntrySequence();
  for (const [i, segment] of segments.entries()) {
    const path = join(directory, segment.name);
    const previous = segments[i - 1];
    if (previous !== undefined && previous.sequence + 1 !== segment.sequence) {
      previousCrc = undefined;
      const missing = segmentName(previous.sequence + 1, 0).slice(0, 16);
      findings.addDamage('log', path, `the previous log file is missing: ${missing}-*.wal`);
    }
    const file = disk.read(path, reader.bytes);
    reader.crc = 0;
    reader.open(file.bytes, file.length, i === segments.length - 1);
    const isIntact = new SegmentCheck({ reader, sequence, segmentBytes }, path, findings).run(previousCrc);
    previousCrc = isIntact ? reader.crc : undefined;
    if (!isIntact) sequence.last = undefined;
    findings.advance(file.length);
  }
}

/**
 * Checks that entry indexes are consecutive. A record's checksum does not cover its type, so a corrupt type could
 * otherwise go unnoticed.
 */
export class EntrySequence {
  /** The index of the last entry seen. Undefined at the start, and after an unreadable part of the log. */
  last: number | undefined;
  #commit = 0;
  #snapshot = 0;

  check({ type, bytes, dataStart, dataEnd }: SegmentReader): string | undefined {
    if (type === recordType.entry) {
      const entry = decodeEntry(bytes, dataStart, dataEnd);
      if (typeof entry === 'number') return 'an entry is malformed';
      const { last } = this;
      this.last = entry.index;
      const follows = last === undefined || entry.index <= last + 1 || entry.index === this.#snapshot + 1;
      return follows ? undefined : `entry ${entry.index} follows entry ${last}`;
    }
    if (type === recordType.state) {
      const state = decodeHardState(bytes, dataStart, dataEnd);
      if (typeof state === 'number') return 'a hard state is malformed';
      this.#commit = state.commit;
    }
    if (type === recordType.snapshot) {
      const position = decodeSnapshotRecord(bytes, dataStart, dataEnd);
      if (position === undefined) return 'a snapshot record is malformed';
      this.#snapshot = position.index;
    }
    return undefined;
  }

  /** Checks that the log reaches its commit index. Call this after the last record. */
  checkEnd(): string | undefined {
    if (this.last === undefined || this.#commit <= Math.max(this.last, this.#snapshot)) return undefined;
    return `entries up to ${this.#commit} were committed, but the last one is ${this.last}`;
  }
}

/** Checks the current record for damage that its checksum cannot detect. */
export function checkRecord(reader: SegmentReader, sequence: EntrySequence): string | undefined {
  const { bytes, type, dataStart, dataEnd, offset } = reader;
  if (type === recordType.metadata && decodeMetadata(bytes.slice(dataStart, dataEnd)) === undefined) {
    return 'it has no member ID';
  }
  if (type === 0 || type > recordType.snapshot) return `a record of unknown type ${type}`;
  // The checksum does not cover the padding either.
  if (lastWritten(bytes, dataEnd, offset) !== dataEnd) return 'the padding of a record is not zero';
  return sequence.check(reader);
}

interface SegmentCheckDeps {
  readonly reader: SegmentReader;
  readonly sequence: EntrySequence;
  readonly segmentBytes: number;
}

class SegmentCheck {
  readonly #reader: SegmentReader;
  readonly #sequence: EntrySequence;
  readonly #segmentBytes: number;
  readonly #path: string;
  readonly #findings: Findings;

  constructor(deps: SegmentCheckDeps, path: string, findings: Findings) {
    this.#reader = deps.reader;
    this.#sequence = deps.sequence;
    this.#segmentBytes = deps.segmentBytes;
    this.#path = path;
    this.#findings = findings;
  }

  /** Returns whether the segment is intact. Its checksum chain must start from `previousCrc`. */
  run(previousCrc: number | undefined): boolean {
    const reader = this.#reader;
    for (let at = 0, isFirst = true; reader.next(); at = reader.offset, isFirst = false) {
      if (isFirst && reader.type === recordType.crc && previousCrc !== undefined && reader.crc !== previousCrc) {
        return this.#reportDamage(at, 'its checksum does not continue from the previous log file, which is truncated');
      }
      const problem = checkRecord(reader, this.#sequence);
      if (problem !== undefined) return this.#reportDamage(at, problem);
    }
    const { end } = reader;
    if (end === undefined) return true;
    if (end.kind === 'damaged') return this.#reportDamage(end.offset, end.reason);
    if (end.kind === 'torn') {
      const what = `bytes ${end.offset} to ${end.writtenTo}: an incomplete write that was never acknowledged`;
      this.#findings.addHarmless('log', this.#path, what);
    }
    const problem = reader.last ? this.#sequence.checkEnd() : undefined;
    if (problem !== undefined) return this.#reportDamage(reader.offset, problem);
    // Segments are preallocated to their full size.
    if (reader.last && reader.length + frameHeaderBytes < this.#segmentBytes) {
      return this.#reportDamage(reader.length, `the file is truncated: expected at least ${this.#segmentBytes} bytes`);
    }
    return true;
  }

  #reportDamage(offset: number, what: string): false {
    this.#findings.addDamage('log', this.#path, `at byte ${offset}: ${what}`);
    return false;
  }
}

/** Describes the log's owner, such as `8e9e05c52164694d of cluster cdf818194e3a8c32`. */
export function describeOwner({ tail }: OpenedWal): string {
  const identity = decodeMetadata(tail.metadata);
  return identity === undefined ? 'unknown' : `${idToHex(identity.memberId)} of cluster ${idToHex(identity.clusterId)}`;
}
