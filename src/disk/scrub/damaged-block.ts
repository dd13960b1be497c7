/**
 * Rebuilds a value file's damaged block from a peer's revisions. The rows must match its catalog entry.
 *
 * Plain blocks, and those of format 4, come out as the same bytes again. Two versions of zstd may compress the same rows
 * differently, so a zstd block is proven by its rows, and may come out larger than it was.
 */

import { byteView } from '../../base/byte-view.js';
import { type Bytes, equalBytes, noBytes } from '../../base/bytes.js';
import { finish } from '../../base/tasks/work.js';
import type { BlockCandidate } from '../../repair/rebuild/examination.js';
import {
  compareRevisions,
  endOfRevisions,
  type RevisionRange,
  type Revisions,
  type Row,
  successorOf,
} from '../../repair/rebuild/revisions.js';
import { Block } from '../values/block.js';
import {
  blockHeaderBytes,
  blockKind,
  contentAt,
  kindAt,
  padded,
  rowHeaderBytes,
  Summary,
  seal,
} from '../values/block-format.js';
import { BlockPacker } from '../values/block-packer.js';
import { BlockWriter } from '../values/block-writer.js';
import type { Dictionary } from '../values/dictionary.js';

const checksumBytes = 4;

export interface BlockLayout {
  /** The revision range from the block's first row up to the next block's first row. */
  readonly range: RevisionRange;
  readonly sizeBytes: number;
  readonly isDense: boolean;
  /** Set if any block of the file is compressed. */
  readonly dictionary?: Dictionary | undefined;
  /** For each row, whether a compaction has dropped it. */
  readonly dropped: readonly boolean[];
  /** The block's damaged bytes. Empty if they cannot be read. */
  readonly onDisk: Bytes;
}

export function rebuildBlock(layout: BlockLayout, revisions: Revisions): BlockCandidate | undefined {
  const { range, sizeBytes, isDense, dropped } = layout;
  const { rows, isComplete } = revisions;
  const exact = encodingsOf(layout, rows.slice(0, dropped.length));
  const proven = exact.map((bytes) => prove(layout, bytes)).find((bytes) => bytes !== undefined);
  if (proven !== undefined) return { bytes: proven, isProven: true };
  const unproven = (bytes: Bytes | undefined) => bytes && { bytes, isProven: false };
  // In a dense block, each row's revision is known. In another, equal sizes must confirm that the rows are the same.
  const sameSize = exact.find(({ length }) => length === sizeBytes);
  const same = sameSize ?? (isDense ? fitted(layout, exact.find(isZstdBlock)) : undefined);
  // The last block's range is unbounded, so a later row could be mistaken for one that the peer has compacted.
  if (compareRevisions(range.to, endOfRevisions) === 0) return isDense ? unproven(same) : undefined;
  if (same !== undefined && rows.length === dropped.length) return unproven(same);
  // All members drop the same rows in the same order, so equal counts of live rows imply equal rows.
  const live = rows.filter(({ isDropped }) => !isDropped);
  const hasRange = isComplete && (revisions.revision === 0 || revisions.revision >= range.to.main);
  if (!hasRange || live.length !== dropped.filter((isDropped) => !isDropped).length) return undefined;
  const spareBytes = sizeBytes - sizeOf(live) - (dropped.length - live.length) * rowHeaderBytes;
  const [plain] = encodingsOf({ ...layout, dictionary: undefined }, withPlaceholders(layout, live, spareBytes));
  if (plain?.length === sizeBytes) return unproven(plain);
  const [, compressed] = encodingsOf(layout, withPlaceholders(layout, live, 0));
  return unproven(fitted(layout, compressed));
}

const isZstdBlock = (block: Bytes): boolean => kindAt(byteView(block).view, 0) === blockKind.zstd;

/** Returns the block to store, if what is left on disk confirms the rows of `block`. */
function prove(layout: BlockLayout, block: Bytes): Bytes | undefined {
  const { sizeBytes, onDisk, dictionary } = layout;
  const matches = (from: number, to?: number) => equalBytes(block.subarray(from, to), onDisk.subarray(from, to));
  if (block.length === sizeBytes && (matches(0, checksumBytes) || matches(blockHeaderBytes))) return block;
  if (!isZstdBlock(block) || onDisk.length < contentAt.zstd) return undefined;
  if (Summary.at(byteView(block).view, 0).equals(Summary.at(byteView(onDisk).view, 0))) return fitted(layout, block);
  // If only the header is damaged, the old content is valid under the new one.
  const joined = onDisk.slice();
  joined.set(block.subarray(0, contentAt.zstd));
  seal(joined, blockKind.zstd);
  const isValid = joined.length === sizeBytes && new Block().openStored(byteView(joined), 0, sizeBytes, dictionary);
  return isValid ? joined : undefined;
}

/** Pads a compressed block to the old size. Only in a zstd file may it be larger, and then needs a new file. */
function fitted({ sizeBytes, dictionary }: BlockLayout, block: Bytes | undefined): Bytes | undefined {
  if (block === undefined || (block.length > sizeBytes && dictionary?.codec.name !== 'zstd')) return undefined;
  return padded(block, sizeBytes);
}

/** Fills in placeholders for dropped rows. They are never read, but keep the live rows at their positions. */
function withPlaceholders({ range, isDense, dropped }: BlockLayout, live: readonly Row[], spareBytes: number): Row[] {
  const rows: Row[] = [];
  const remaining = [...live];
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

/** Returns the rows as a plain block, and as a compressed one if the file has such. None if they contradict the index. */
function encodingsOf({ range, isDense, dropped, dictionary }: BlockLayout, rows: readonly Row[]): Bytes[] {
  const ascends = rows.every((row, at) => compareRevisions(row, rows[at + 1] ?? range.to) < 0);
  const begins = rows[0] !== undefined && compareRevisions(rows[0], range.from) === 0;
  if (rows.length !== dropped.length || !begins || !ascends) return [];
  const writer = new BlockWriter();
  for (const { main, sub, isTombstone, value } of rows) writer.add(main, sub, isTombstone, value);
  if (isDense && !writer.isDense) return [];
  const plain = seal(writer.bytes.slice(), blockKind.plain);
  const codec = dictionary?.codec;
  const compressed =
    codec?.name === 'lz' ? codec.pack(plain) : codec && finish(new BlockPacker().compress(writer, codec));
  return compressed === undefined ? [plain] : [plain, compressed];
}
