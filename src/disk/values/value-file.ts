/**
 * One file of stored revisions, with the positions of its blocks and the rows that were dropped. Value files are
 * ordered by revision, and only the last one grows.
 */

import { dirname, join } from 'node:path';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { DamagedFile, damagedBytes, missingFileIn } from '../damage.js';
import type { Io, OpenFile } from '../io.js';
import { codeOf } from '../platform.js';
import { BlockIndex, hasBit, packedEntryBytes } from './block-index.js';
import type { BlockEntry } from './block-writer.js';
import { type Dictionary, dictionaryIn, isZstd, noDictionary, readDictionaryBytes } from './dictionary.js';

export class ValueFile {
  readonly number: number;
  readonly path: string;
  readonly file: OpenFile;
  readonly index = new BlockIndex();
  /** The size of all finished blocks, and how many of those bytes have been written. */
  length = 0;
  writtenBytes = 0;
  /** What `length` would be without compression. Quotas and `droppedBytes` count uncompressed bytes. */
  plainBytes = 0;
  rows = 0;
  droppedRows = 0;
  /** Size of the dropped rows. */
  droppedBytes = 0;
  /** How many drop lists the catalog has for this file. A drop list is an entry with the numbers of dropped rows. */
  dropLists = 0;
  /** One bit per row: 1 when dropped. */
  #dropped = new Uint32Array(0);
  #dictionary: Dictionary | undefined;

  constructor(
    private readonly io: Io,
    folder: string,
    number: number,
  ) {
    this.number = number;
    this.path = join(folder, valueFileName(number));
    this.file = openForUse(io, this.path);
  }

  /** The compression dictionary, loaded on first use. */
  get dictionary(): Dictionary {
    if (this.index.dictionaryBytes === 0) return noDictionary;
    if (this.#dictionary !== undefined) return this.#dictionary;
    const head = readDictionaryBytes(this.file, this.index.dictionaryBytes);
    this.#dictionary = dictionaryIn(head);
    if (this.#dictionary === undefined) throw damagedBytes(this.path, 0, head.length);
    return this.#dictionary;
  }

  get memoryBytes(): number {
    const { codec, stored } = this.#dictionary ?? noDictionary;
    return this.index.count * packedEntryBytes + codec.dictionary.length + stored.length;
  }

  get firstMain(): number {
    return this.index.mainOf(0);
  }

  get firstSub(): number {
    return this.index.subOf(0);
  }

  /** Whether the first row is after (main, sub). `sub` matters, because a main revision may span several files. */
  beginsAfter(main: number, sub: number): boolean {
    return this.firstMain > main || (this.firstMain === main && this.firstSub > sub);
  }

  /** Offset in the file at which the block ends. */
  endOf(block: number): number {
    return block + 1 < this.index.count ? this.index.offsetOf(block + 1) : this.length;
  }

  rowsOf(block: number): number {
    const end = block + 1 < this.index.count ? this.index.rowsBefore(block + 1) : this.rows;
    return end - this.index.rowsBefore(block);
  }

  isDropped(row: number): boolean {
    return hasBit(this.#dropped, row);
  }

  /** Returns one 32-row word of the dropped-row bitmap. */
  droppedWord(word: number): number {
    return this.#dropped[word] ?? 0;
  }

  /** Whether every row of the block was dropped, so that there is nothing left to read. */
  isBlockDropped(block: number, dropped: Pick<ValueFile, 'droppedWord'> = this): boolean {
    const from = this.index.rowsBefore(block);
    const to = from + this.rowsOf(block);
    for (let row = from; row < to; row++) {
      const word = dropped.droppedWord(row >>> 5);
      // Skip the rest of a word in which all rows are dropped.
      if (word === 0xffff_ffff) row |= 31;
      else if (((word >>> (row & 31)) & 1) === 0) return false;
    }
    return true;
  }

  /** Marks a row as dropped. Returns false when it already was. */
  markDropped(row: number, bytes: number): boolean {
    if (this.isDropped(row)) return false;
    const word = row >>> 5;
    if (word >= this.#dropped.length) {
      const larger = new Uint32Array(Math.max(word + 1, 2 * this.#dropped.length, (this.rows >>> 5) + 1));
      larger.set(this.#dropped);
      this.#dropped = larger;
    }
    this.#dropped[word] = (this.#dropped[word] as number) | (1 << (row & 31));
    this.droppedRows++;
    this.droppedBytes += bytes;
    return true;
  }

  /** Registers a block, and returns what to write for it. The first block of a file brings the dictionary with it. */
  addBlock(entry: BlockEntry, stored: Bytes, dictionary: Dictionary): { offset: number; bytes: Bytes }[] {
    const writes = [];
    if (this.length === 0 && dictionary !== noDictionary) {
      writes.push({ offset: 0, bytes: concatBytes([dictionary.stored, dictionary.stored]) });
      this.length = 2 * dictionary.stored.length;
      this.#dictionary = dictionary;
    }
    writes.push({ offset: this.length, bytes: stored });
    this.index.add(entry.firstMain, entry.firstSub, this.length, this.rows, entry.isDense);
    this.rows += entry.rows;
    this.length += stored.length;
    this.plainBytes += entry.length;
    return writes;
  }

  /** Returns a copy of the dropped-row bitmap, with the bits of the rows in `exceptRows` cleared. */
  copyDroppedBits(exceptRows: readonly number[] = []): Uint32Array {
    const bits = this.#dropped.slice();
    for (const row of exceptRows) bits[row >>> 5] = (bits[row >>> 5] as number) & ~(1 << (row & 31));
    return bits;
  }

  /** Called at startup. Truncates uncommitted bytes, and throws if committed bytes are missing. */
  recover(): void {
    const size = this.file.sizeNow();
    if (size < this.length) throw new DamagedFile(this.path, `bytes ${size} to ${this.length} are missing`);
    if (size > this.length) this.file.truncateNow(this.length);
    this.writtenBytes = this.length;
  }

  close(): void {
    this.#releaseCodec();
    this.file.closeNow();
  }

  #releaseCodec(): void {
    if (this.#dictionary !== undefined && isZstd(this.#dictionary)) this.#dictionary.codec.release();
  }

  /**
   * Deletes a file that is no longer in the catalog. Unlinking it while it is open is fast, and leaves the slow freeing
   * of its disk space to the asynchronous close. If the deletion fails, the next start deletes the file.
   */
  async remove(): Promise<void> {
    this.#releaseCodec();
    try {
      this.io.removeNow(this.path);
    } catch {
      await this.file.close().catch(() => {});
      return this.io.remove(this.path).catch(() => {});
    }
    await this.file.close().catch(() => {});
  }
}

/**
 * Opens a value file. Falls back to read-only, because rescue tools link to files that may be on a read-only disk. That
 * is enough for a file that no longer grows, unless it has an uncommitted tail: `recover` then fails to truncate it.
 */
function openForUse(io: Io, path: string): OpenFile {
  try {
    return io.openNow(path, 'create');
  } catch (cause) {
    if (codeOf(cause) === 'EROFS') return io.openNow(path, 'read');
    throw cause instanceof Error && codeOf(cause) === 'ENOENT' ? missingFileIn(dirname(path), cause) : cause;
  }
}

export function valueFileName(number: number): string {
  return `${number.toString(16).padStart(16, '0')}.values`;
}

/** The last file that starts at or before (main, sub). Only the very last file may be empty. */
export function valueFileOf(valueFiles: readonly ValueFile[], main: number, sub: number): ValueFile | undefined {
  let low = 0;
  let high = valueFiles.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const candidate = valueFiles[middle] as ValueFile;
    if (candidate.index.count === 0 || candidate.beginsAfter(main, sub)) high = middle;
    else low = middle + 1;
  }
  return valueFiles[low - 1];
}
