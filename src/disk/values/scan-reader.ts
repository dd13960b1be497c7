/**
 * Reads the blocks of all value files in order, fetching many blocks per read. Blocks whose rows are all dropped are
 * skipped without opening them.
 */

import { type ByteView, byteView } from '../../base/byte-view.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { BlockVisitor, ValueVisitor } from '../../mvcc/value-store.js';
import { damagedBytes } from '../damage.js';
import { Block } from './block.js';
import { blockKind, isIntact, kindAt, rowHeaderBytes, Summary } from './block-format.js';
import type { BlockWriter } from './block-writer.js';
import { type ValueFile, valueFileOf } from './value-file.js';
import { type UnwrittenBlock, unwrittenAt } from './write-blocks.js';

/** The first read is small, because most scans are short. Each further read is twice as large. */
const firstReadBytes = 32 << 10;
const readBytesMax = 1 << 20;

/** Skipping a dropped block in memory costs as much as reading this many bytes. */
const skippedBlockBytes = 16;

/** A file's dropped rows, either now or when a view was opened. */
export type DroppedRows = Pick<ValueFile, 'droppedRows' | 'droppedWord'>;

export class ScanReader {
  readonly block = new Block();
  valueFile: ValueFile;
  rowsBefore = 0;
  hasBlock = true;
  /** Is offered the summaries of blocks. A block that it takes is not opened. */
  takeBlock: BlockVisitor | undefined;
  readonly #valueFiles: readonly ValueFile[];
  readonly #unwritten: readonly UnwrittenBlock[];
  readonly #writer: BlockWriter;
  readonly #droppedIn: (valueFile: ValueFile) => DroppedRows;
  #skippedBytes = 0;
  #valueFileAt = 0;
  #blockAt = 0;
  #readBytes = firstReadBytes;
  #buffer = byteView(noBytes);
  /** The part of a value file that is in `#buffer`. */
  #bufferedFile: ValueFile | undefined;
  #from = 0;
  #to = 0;
  /** The end of the last block that was opened in `#buffer`. */
  #usedTo = 0;

  constructor(
    valueFiles: readonly ValueFile[],
    unwritten: readonly UnwrittenBlock[],
    writer: BlockWriter,
    droppedIn = (valueFile: ValueFile): DroppedRows => valueFile,
  ) {
    this.#droppedIn = droppedIn;
    this.#valueFiles = valueFiles;
    this.#unwritten = unwritten;
    this.#writer = writer;
    this.valueFile = valueFiles[0] as ValueFile;
  }

  /** Positions `block` at the first row at or after (main, sub). Repeated calls reuse the bytes already read. */
  begin(main: number, sub: number): void {
    this.#valueFileAt = this.#blockAt = 0;
    this.hasBlock = true;
    const valueFile = valueFileOf(this.#valueFiles, main, sub);
    if (valueFile !== undefined) {
      this.#valueFileAt = this.#valueFiles.indexOf(valueFile);
      this.#blockAt = valueFile.index.find(main, sub);
    }
    const index = valueFile?.index;
    const isAtFirstRow =
      index === undefined || (index.mainOf(this.#blockAt) === main && index.subOf(this.#blockAt) === sub);
    this.#open(isAtFirstRow ? this.takeBlock : undefined);
    if (!this.hasBlock) return;
    this.block.seek(main, sub);
    if (this.block.hasRow) return;
    this.nextBlock();
    if (this.hasBlock) this.block.seek(main, sub);
  }

  /** Visits the rows that are live now. If `packed` is given, `visit` receives it instead of each compressed value. */
  visitRows<Packed = never>(endMain: number, visit: ValueVisitor<Bytes | Packed>, packed?: Packed): void {
    for (; this.hasBlock; this.nextBlock()) {
      const { block, valueFile, rowsBefore } = this;
      const unread = block.hasPackedValues ? packed : undefined;
      for (; block.hasRow; block.next()) {
        const main = block.main;
        if (main >= endMain) return;
        if (valueFile.droppedRows > 0 && valueFile.isDropped(rowsBefore + block.position)) this.skipRow();
        else if (!visit(main, block.sub, block.isTombstone, unread ?? block.value(), this.takeSkippedBytes())) return;
      }
    }
  }

  /** The read buffer. A new reader can reuse the buffer of a finished one. */
  get buffer(): Bytes {
    return this.#buffer.bytes;
  }

  set buffer(bytes: Bytes) {
    this.#buffer = byteView(bytes);
  }

  /** Counts the current row of `block` as skipped. */
  skipRow(): void {
    this.#skippedBytes += rowHeaderBytes + this.block.valueLength;
  }

  /**
   * Returns and resets the count of skipped bytes. Visitors add it to the work of their slice. Otherwise a scan after a
   * large compaction could pass over all the dropped rows in one turn.
   */
  takeSkippedBytes(): number {
    const bytes = this.#skippedBytes;
    this.#skippedBytes = 0;
    return bytes;
  }

  nextBlock(): void {
    this.#blockAt++;
    this.#open(this.takeBlock);
  }

  /** Opens the next block that has a live row, and that `take` leaves. */
  #open(take: BlockVisitor | undefined): void {
    for (; this.#findBlock(); this.#blockAt++) {
      const { valueFile } = this;
      const [offset, end] = [valueFile.index.offsetOf(this.#blockAt), valueFile.endOf(this.#blockAt)];
      const damage = () => damagedBytes(valueFile.path, offset, end);
      const unwritten = offset < valueFile.writtenBytes ? undefined : unwrittenAt(this.#unwritten, valueFile, offset);
      const start = unwritten?.start ?? this.#load(valueFile, offset, end);
      const stored = unwritten === undefined ? this.#buffer : byteView(unwritten.slab);
      this.rowsBefore = valueFile.index.rowsBefore(this.#blockAt);
      if (take !== undefined && this.#offer(take, stored, start, start + end - offset)) continue;
      if (!this.block.openStored(stored, start, start + end - offset, valueFile.dictionary, damage)) throw damage();
      return;
    }
    this.#openWriter();
  }

  /** Offers the summary of an intact block without dropped rows. Returns whether it was taken. */
  #offer(take: BlockVisitor, stored: ByteView, start: number, end: number): boolean {
    const [{ valueFile, rowsBefore }, number] = [this, this.#blockAt];
    const { index } = valueFile;
    // The index bounds the revisions of each block but the last.
    if (number + 1 === index.count || kindAt(stored.view, start) !== blockKind.zstd) return false;
    if (valueFile.droppedRows > 0)
      for (let row = index.rowsBefore(number + 1) - 1; row >= rowsBefore; row--)
        if (valueFile.isDropped(row)) return false;
    const { checksum, bytes } = Summary.at(stored.view, start);
    const [firstMain, lastMainMax] = [index.mainOf(number), index.mainOf(number + 1)];
    if (!take.wants(firstMain, lastMainMax) || !isIntact(stored, start, end)) return false;
    take.add(checksum, bytes, end - start + this.takeSkippedBytes());
    return true;
  }

  /** Moves past blocks without live rows, and past the end of a file. Returns false after the last finished block. */
  #findBlock(): boolean {
    this.#skipDropped();
    const last = this.#valueFiles.length - 1;
    while (
      this.#valueFileAt < last &&
      this.#blockAt >= (this.#valueFiles[this.#valueFileAt] as ValueFile).index.count
    ) {
      this.#valueFileAt++;
      this.#blockAt = 0;
      this.#skipDropped();
    }
    this.valueFile = this.#valueFiles[this.#valueFileAt] as ValueFile;
    return this.#blockAt < this.valueFile.index.count;
  }

  #skipDropped(): void {
    const valueFile = this.#valueFiles[this.#valueFileAt] as ValueFile;
    const { count } = valueFile.index;
    const dropped = this.#droppedIn(valueFile);
    if (dropped.droppedRows === 0) return;
    // Skip a file whose rows are all dropped, unless it is the last. There, `droppedRows` includes rows of the block
    // that is still being filled and `rows` does not, so the two can be equal while some rows are live.
    const isLast = this.#valueFileAt === this.#valueFiles.length - 1;
    if (!isLast && dropped.droppedRows === valueFile.rows) this.#blockAt = count;
    const from = this.#blockAt;
    while (this.#blockAt < count && valueFile.isBlockDropped(this.#blockAt, dropped)) this.#blockAt++;
    this.#skippedBytes += (this.#blockAt - from) * skippedBlockBytes;
  }

  /** Opens the block that is still being filled. It comes last. */
  #openWriter(): void {
    const writer = this.#writer;
    this.hasBlock = this.#blockAt === this.valueFile.index.count && !writer.isEmpty;
    this.rowsBefore = this.valueFile.rows;
    writer.open(this.block);
  }

  /** Brings a block into `#buffer`, and returns where it starts there. */
  #load(valueFile: ValueFile, offset: number, end: number): number {
    const isBuffered = this.#bufferedFile === valueFile && end <= this.#to && offset >= this.#from;
    if (isBuffered) this.#skippedBytes += Math.max(0, offset - this.#usedTo);
    else this.#read(valueFile, offset, end);
    this.#usedTo = end;
    return offset - this.#from;
  }

  #read(valueFile: ValueFile, offset: number, end: number): void {
    const isAfterGap = this.#bufferedFile !== undefined && (this.#bufferedFile !== valueFile || offset > this.#usedTo);
    if (isAfterGap) {
      // The rest of the last read was wasted, so reading ahead starts small again.
      this.#skippedBytes += this.#to - this.#usedTo;
      this.#readBytes = end - offset;
    }
    const length = Math.max(end - offset, Math.min(this.#readBytes, valueFile.writtenBytes - offset));
    if (this.buffer.length < length) {
      // Not a `Buffer`: callers copy values with `slice`, and `Buffer.slice` does not copy.
      this.buffer = new Uint8Array(length);
    }
    const read = valueFile.file.readNow(this.buffer, 0, length, offset);
    if (read !== length) throw damagedBytes(valueFile.path, offset, offset + length);
    this.#bufferedFile = valueFile;
    this.#from = offset;
    this.#to = offset + length;
    this.#readBytes = Math.min(2 * this.#readBytes, readBytesMax);
  }
}
