/** Rebuilds a value file's damaged block from a peer's revisions. The result must match its catalog entry. */

import { type Bytes, equalBytes, noBytes } from '../../base/bytes.js';
import type { BlockCandidate } from '../../repair/rebuild/examination.js';
import {
  compareRevisions,
  endOfRevisions,
  type RevisionRange,
  type Revisions,
  type Row,
  successorOf,
} from '../../repair/rebuild/revisions.js';
import type { Compressor } from '../migrations/lz.js';
import { BlockWriter, blockHeaderBytes, packBlock, rowHeaderBytes } from '../values/block.js';

const checksumBytes = 4;

export interface BlockLayout {
  /** The revision range from the block's first row up to the next block's first row. */
  readonly range: RevisionRange;
  readonly sizeBytes: number;
  readonly isDense: boolean;
  /** Set if the file is compressed. */
  readonly compressor?: Compressor | undefined;
  /** For each row, whether a compaction has dropped it. */
  readonly dropped: readonly boolean[];
  /** The block's damaged bytes. Empty if they cannot be read. */
  readonly onDisk: Bytes;
}

export function rebuildBlock(layout: BlockLayout, revisions: Revisions): BlockCandidate | undefined {
  const { range, dropped, onDisk } = layout;
  const exact = encodeBlock(layout, revisions.rows.slice(0, dropped.length));
  if (exact !== undefined) {
    // The rebuilt block is proven correct if its checksum or its rows match what is left on disk.
    const matches = (from: number, to?: number) => equalBytes(exact.subarray(from, to), onDisk.subarray(from, to));
    if (matches(0, checksumBytes) || matches(blockHeaderBytes)) return { bytes: exact, isProven: true };
  }
  // The last block's range is unbounded, so a later row could be mistaken for one that the peer has compacted. Accept
  // only a dense block, in which each row's revision is known.
  if (compareRevisions(range.to, endOfRevisions) === 0)
    return exact && layout.isDense ? { bytes: exact, isProven: false } : undefined;
  const { rows, isComplete } = revisions;
  if (exact !== undefined && rows.length === dropped.length) return { bytes: exact, isProven: false };
  // All members drop the same rows in the same order, so equal counts of live rows imply equal rows.
  const live = rows.filter(({ isDropped }) => !isDropped);
  const hasRange = isComplete && (revisions.revision === 0 || revisions.revision >= range.to.main);
  const fits = hasRange && live.length === dropped.filter((isDropped) => !isDropped).length;
  const paddedAs = (variant: BlockLayout) => encodeBlock(variant, withPadding(variant, live), variant.sizeBytes);
  // Even in a compressed file, an incompressible block is stored uncompressed.
  const padded = fits ? (paddedAs(layout) ?? paddedAs({ ...layout, compressor: undefined })) : undefined;
  return padded && { bytes: padded, isProven: false };
}

/** Fills in placeholders for dropped rows. They are never read, but keep the live rows at their positions. */
function withPadding({ range, sizeBytes, isDense, dropped, compressor }: BlockLayout, live: readonly Row[]): Row[] {
  const rows: Row[] = [];
  const remaining = [...live];
  const spareBytes = compressor ? 0 : sizeBytes - sizeOf(live) - (dropped.length - live.length) * rowHeaderBytes;
  for (const [at, isDropped] of dropped.entries()) {
    const last = rows.at(-1);
    const position = last === undefined ? range.from : isDense ? { main: last.main + 1, sub: 0 } : successorOf(last);
    const value = at === dropped.indexOf(true) ? new Uint8Array(Math.max(0, spareBytes)) : noBytes;
    rows.push((isDropped ? undefined : remaining.shift()) ?? { ...position, isTombstone: false, isDropped, value });
  }
  return rows;
}

const sizeOf = (rows: readonly Row[]): number =>
  rows.reduce((bytes, { value }) => bytes + rowHeaderBytes + value.length, blockHeaderBytes);

function encodeBlock(
  { range, sizeBytes, isDense, dropped, compressor }: BlockLayout,
  rows: readonly Row[],
  lengthMin = 0,
): Bytes | undefined {
  const ascends = rows.every((row, at) => compareRevisions(row, rows[at + 1] ?? range.to) < 0);
  const begins = rows[0] !== undefined && compareRevisions(rows[0], range.from) === 0;
  if (rows.length !== dropped.length || !begins || !ascends) return undefined;
  const writer = new BlockWriter(sizeOf(rows));
  for (const { main, sub, isTombstone, value } of rows) writer.add(main, sub, isTombstone, value);
  if (isDense && !writer.isDense) return undefined;
  writer.finish();
  const stored = compressor ? packBlock(writer.slab, compressor, lengthMin) : writer.slab;
  return stored.length === sizeBytes ? stored.slice() : undefined;
}
