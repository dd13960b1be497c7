/**
 * A change file: committed log entries, and when they were applied.
 *
 *     "quorate-changes 2\n" | brotli( header in JSON | "\n" | entries ) | SHA-256 of all that
 *
 * Each entry is a `raftpb.Entry` as field 1 of a protobuf message.
 */
import { createHash } from 'node:crypto';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { plainBytes, utf8 } from '../../base/bytes.js';
import { parseJson } from '../../base/text/json.js';
import { Reader } from '../../wire/proto/reader.js';
import { Writer } from '../../wire/proto/writer.js';
import { decodeEntry, entrySize, writeEntry } from '../../wire/raftpb/codec.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { TimedMark } from '../coverage.js';
import { BackupError, Damage } from '../errors.js';
import type { HistoryPoint } from './names.js';

/** The member options that affect how an entry is applied. */
export interface ApplySettings {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly learnersMax: number;
  readonly leaseCheckpointPersist: boolean;
}

export interface Changes {
  readonly settings: ApplySettings;
  readonly entries: readonly Entry[];
  /**
   * Marks in log order. Each entry was applied by the time of the first mark at or after it. Marks may precede the
   * file's entries.
   */
  readonly marks: readonly TimedMark[];
}

interface Header {
  /** The file's own path in the location, without `.enc`. */
  readonly path: string;
  readonly settings: ApplySettings;
  /** The index, revision and time of each mark, delta-encoded. */
  readonly marks: readonly number[];
  /** How many milliseconds each mark covers. Format 1 lacks this. */
  readonly durations?: readonly number[];
}

const version = 2;
const magic = Buffer.from(`quorate-changes ${version}\n`);
const digestBytes = 32;
const entryTag = 0x0a;
/** The size limit of a decompressed file. It exceeds the largest entry that members can replicate. */
const bodyBytesMax = 1 << 30;
/** The fastest compression level that still detects repeated values. */
const quality = 1;

export function encodeChanges(path: string, { settings, entries, marks }: Changes): Buffer {
  const durations = marks.map(({ timeMs, untilMs }) => Math.max(0, untilMs - timeMs + 1));
  const header: Header = { path, settings, marks: deltasOf(marks), durations };
  const head = utf8(`${JSON.stringify(header)}\n`);
  const body = new Writer(entries.reduce((bytes, { data }) => bytes + data.length + 32, head.length));
  body.raw(head, 0, head.length);
  for (const entry of entries) {
    body.byte(entryTag);
    body.varint(entrySize(entry));
    writeEntry(body, entry);
  }
  const params = { [constants.BROTLI_PARAM_QUALITY]: quality };
  const packed = brotliCompressSync(body.bytes.subarray(0, body.at), {
    params,
    chunkSize: Math.min(body.at + 64, 256 << 10),
  });
  return Buffer.concat([magic, packed, createHash('sha256').update(magic).update(packed).digest()]);
}

export function decodeChanges(path: string, file: Buffer): Changes {
  const found = /^quorate-changes (\d+)\n/.exec(file.toString('latin1', 0, 32));
  if (found === null) throw new Damage(path, 'is damaged: it has no change file header');
  const content = file.subarray(0, -digestBytes);
  if (!createHash('sha256').update(content).digest().equals(file.subarray(-digestBytes)))
    throw new Damage(path, 'is damaged: checksum mismatch');
  if (Number(found[1]) > version) throw newerFormat(path, Number(found[1]));
  const body = decompress(path, content.subarray(magic.length));
  const headEnd = body.indexOf('\n');
  const header = parseJson(body.toString('utf8', 0, Math.max(headEnd, 0)));
  if (!isHeader(header)) throw new Damage(path, 'is damaged: its header cannot be read');
  if (header.path !== path) throw new Damage(path, `is the wrong file: it was written as ${header.path}`);
  return { settings: header.settings, marks: marksOf(header), entries: entriesIn(path, body, headEnd + 1) };
}

export const isFormat1 = (file: Buffer): boolean => file.toString('latin1', 0, magic.length) === 'quorate-changes 1\n';

function decompress(path: string, packed: Buffer): Buffer {
  try {
    return brotliDecompressSync(packed, { maxOutputLength: bodyBytesMax });
  } catch {
    throw new Damage(path, 'is damaged: it cannot be decompressed');
  }
}

function isHeader(value: unknown): value is Header {
  const { path, settings, marks, durations = [] }: Partial<Header> = Object(value);
  const numbers = [settings?.heartbeatMs, settings?.electionMs, settings?.learnersMax];
  return (
    typeof path === 'string' &&
    [numbers, marks, durations].every((list) => Array.isArray(list) && list.every(Number.isFinite))
  );
}

export const newerFormat = (path: string, format: number): BackupError =>
  new BackupError(`${path} has backup format ${format}, which needs a newer version of Quorate`);

function entriesIn(path: string, body: Buffer, start: number): Entry[] {
  const bytes = plainBytes(body);
  const reader = new Reader();
  const entries: Entry[] = [];
  reader.open(bytes, start, bytes.length);
  while (reader.tag() === entryTag) {
    const end = reader.bytesField();
    const entry = decodeEntry(bytes, reader.fieldStart, end);
    if (typeof entry === 'number') break;
    entries.push(entry);
  }
  if (reader.at !== bytes.length) throw new Damage(path, 'is damaged: an entry cannot be read');
  return entries;
}

const origin: HistoryPoint = { index: 0, revision: 0, timeMs: 0 };

function deltasOf(marks: readonly HistoryPoint[]): number[] {
  return marks.flatMap(({ index, revision, timeMs }, i) => {
    const before = marks[i - 1] ?? origin;
    return [index - before.index, revision - before.revision, timeMs - before.timeMs];
  });
}

function marksOf({ marks: deltas, durations = [] }: Header): TimedMark[] {
  const marks: TimedMark[] = [];
  for (let at = 0; at < deltas.length; at += 3) {
    const [index = 0, revision = 0, laterMs = 0] = deltas.slice(at, at + 3);
    const before = marks.at(-1) ?? origin;
    const timeMs = before.timeMs + laterMs;
    const untilMs = timeMs + (durations[marks.length] ?? 0) - 1;
    marks.push({ index: before.index + index, revision: before.revision + revision, timeMs, untilMs });
  }
  return marks;
}
