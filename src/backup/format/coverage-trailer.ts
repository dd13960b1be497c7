/**
 * The end of a stored change file: the coverage of its chain. Like the names of files, it is not encrypted.
 *
 *     spans in JSON | their SHA-256 | their length, 4 bytes | "quorate-coverage 2\n"
 */
import { createHash } from 'node:crypto';
import { parseJson } from '../../base/text/json.js';
import type { Span } from '../coverage.js';
import { Damage } from '../errors.js';
import { isTime } from './names.js';

const magic = Buffer.from('quorate-coverage 2\n');
const digestBytes = 32;
const lengthBytes = 4;

/** An encoded span: the index, revision and time of its start and of its end, then its number of short gaps. */
type Row = readonly [number, number, number, number, number, number, number];

export function coverageTrailer(spans: readonly Span[]): Buffer {
  const rows = spans.map(
    ({ from, to, shortGaps }): Row => [
      from.index,
      from.revision,
      from.timeMs,
      to.index,
      to.revision,
      to.timeMs,
      shortGaps,
    ],
  );
  return trailerAround(Buffer.from(JSON.stringify(rows)));
}

export function trailerAround(json: Uint8Array): Buffer {
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt32BE(json.length);
  return Buffer.concat([json, createHash('sha256').update(json).digest(), length, magic]);
}

/** Splits a stored file into its body and its coverage. `coverage` is undefined if there is no trailer. */
export function splitTrailer(path: string, file: Buffer): { readonly body: Buffer; readonly coverage?: Span[] } {
  const end = file.length - magic.length - lengthBytes - digestBytes;
  if (end < 0 || !file.subarray(-magic.length).equals(magic)) return { body: file };
  const start = Math.max(0, end - file.readUInt32BE(end + digestBytes));
  const json = file.subarray(start, end);
  if (!trailerAround(json).equals(file.subarray(start))) throw new Damage(path, 'is damaged: checksum mismatch');
  const rows = parseJson(json.toString());
  if (!Array.isArray(rows) || !rows.every(isRow)) throw new Damage(path, 'is damaged: its coverage cannot be read');
  return { body: file.subarray(0, start), coverage: rows.map(spanOf) };
}

const isRow = (row: unknown): row is Row =>
  Array.isArray(row) && row.length === 7 && row.every(Number.isSafeInteger) && isTime(row[2]) && isTime(row[5]);

const spanOf = (row: Row): Span => ({
  from: { index: row[0], revision: row[1], timeMs: row[2] },
  to: { index: row[3], revision: row[4], timeMs: row[5] },
  shortGaps: row[6],
});
