/**
 * A cache of recently read blocks, in memory that is allocated once. Blocks lie one after the other in a ring, so each
 * takes only its own length, and a new one overwrites the oldest. A direct-mapped table finds them.
 *
 * A block above `blockBytesMax` stays in the buffer that it was read into, because most are read only once. It enters
 * the ring if it is loaded again soon. That happens to keys that are read often, and when several large responses take
 * turns, each of which would otherwise load its whole value for every part that it sends.
 */

import { type ByteView, byteView } from '../../base/byte-view.js';
import { noBytes } from '../../base/bytes.js';
import { damagedBytes } from '../damage.js';
import type { Io } from '../io.js';
import type { Block } from './block.js';
import { blockBytesMax } from './block-format.js';
import type { ReadAhead } from './read-ahead.js';
import { ReadWindows } from './read-windows.js';
import type { ValueFile } from './value-file.js';
import { type UnwrittenBlock, unwrittenAt } from './write-blocks.js';

/** The ring is allocated in arenas of this size, as it fills. No block spans two. */
const arenaBytesMax = 4 << 20;
/** The table has a slot for this many bytes of the ring. */
const bytesPerSlot = 1024;
const empty = -1;

/**
 * The fields of a slot of the table. `position` counts all bytes that the ring has taken before the block. For a large
 * block that is not in the ring, `length` is 0, and `position` is the value of `#largeBytes` when it was loaded.
 */
const slot = { fileNumber: 0, offset: 1, position: 2, length: 3, fields: 4 };

/** Two misses within this distance indicate a scan of the file, which enables read-ahead. */
const nearBytes = 256 << 10;

export class BlockCache {
  readonly #table: Float64Array;
  readonly #slots: number;
  readonly #arenaBytes: number;
  readonly #ringBytes: number;
  /** Not `Buffer`s: views of a `Buffer` cost twice as much, and every value that is read is a view. */
  readonly #arenas: (ByteView | undefined)[] = [];
  /** The position of the next block. */
  #head = 0;
  /** The total size of the large blocks that have been loaded. */
  #largeBytes = 0;
  readonly #windows: ReadWindows;
  /** Position of the last miss. */
  #missValueFile = empty;
  #missOffset = 0;
  /** Buffers for the last miss: its stored bytes, and its decoded bytes if they are too large for the ring. */
  #stored = byteView(noBytes);
  #largeBlock: (ByteView & { readonly end: number }) | undefined;

  constructor(
    io: Io,
    sizeBytes: number,
    private readonly reader: ReadAhead,
    private readonly unwritten: readonly UnwrittenBlock[],
  ) {
    const ringBytes = io.scaled(Math.max(arenaBytesMax, sizeBytes));
    const arenas = Math.ceil(ringBytes / arenaBytesMax);
    this.#arenaBytes = Math.max(blockBytesMax, Math.ceil(ringBytes / arenas));
    this.#ringBytes = arenas * this.#arenaBytes;
    this.#slots = Math.ceil(this.#ringBytes / bytesPerSlot);
    this.#table = new Float64Array(this.#slots * slot.fields);
    this.#windows = new ReadWindows(io, reader);
  }

  /**
   * Opens `block` on the block `number` of the value file. The next call may overwrite its bytes, so always pass the same
   * `block`.
   */
  read(source: ValueFile, number: number, block: Block): void {
    const offset = source.index.offsetOf(number);
    const large = this.#largeBlock;
    if (large !== undefined && this.#isLastMiss(source, offset))
      return block.open(large.bytes, large.view, 0, large.end);
    const table = this.#table;
    // The blocks of one file take consecutive slots, so they do not displace each other.
    const at = ((number + (Math.imul(source.number, 0x9e3779b1) >>> 2)) % this.#slots) * slot.fields;
    const isSameBlock = table[at + slot.fileNumber] === source.number && table[at + slot.offset] === offset;
    if (!isSameBlock || !this.#isInRing(at)) {
      this.#load(source, offset, source.endOf(number), block);
      const isSmall = block.end <= blockBytesMax;
      const isCached = isSmall || (isSameBlock && this.#isWorthCaching(at, block, source.rowsOf(number)));
      const position = isCached ? this.#append(block) : this.#keepLarge(block);
      table[at + slot.fileNumber] = source.number;
      table[at + slot.offset] = offset;
      table[at + slot.position] = position;
      table[at + slot.length] = isCached ? block.end : 0;
      if (!isCached) return;
    }
    const position = table[at + slot.position] as number;
    const { bytes, view } = this.#arenaAt(position);
    const start = this.#startOf(position);
    block.reopen(bytes, view, start, start + (table[at + slot.length] as number));
  }

  #isLastMiss(source: ValueFile, offset: number): boolean {
    return this.#missValueFile === source.number && this.#missOffset === offset;
  }

  /** Whether the block of the slot at `at` has been copied into the ring, and not been overwritten. */
  #isInRing(at: number): boolean {
    const ageBytes = this.#head - (this.#table[at + slot.position] as number);
    return this.#table[at + slot.length] !== 0 && ageBytes <= this.#ringBytes;
  }

  /**
   * Whether to cache a large block that the slot at `at` has seen before. It must have been loaded so recently that it
   * would still be in the ring if it had been cached then. With several rows it must be more recent still, because a list
   * loads such a block once for each row, and would unpack the others in vain.
   */
  #isWorthCaching(at: number, block: Block, rows: number): boolean {
    const ageBytes = this.#largeBytes - (this.#table[at + slot.position] as number);
    const ageBytesMax = rows === 1 ? this.#ringBytes : this.#ringBytes / 8;
    const wasLoadedRecently = this.#table[at + slot.length] === 0 && ageBytes <= ageBytesMax;
    return wasLoadedRecently && block.end <= this.#arenaBytes;
  }

  /** Keeps a large block until the next miss, and returns the position for its slot. */
  #keepLarge({ bytes, view, end }: Block): number {
    this.#largeBlock = { bytes, view, end };
    this.#largeBytes += end;
    return this.#largeBytes;
  }

  /** Copies a block into the ring, and returns its position. */
  #append(block: Block): number {
    const { bytes, end } = block;
    // A large value is unpacked only when it is read. Do that now, because the ring holds only unpacked bytes.
    if (block.hasPackedValues) for (; block.hasRow; block.next()) block.value();
    const freeBytes = this.#arenaBytes - this.#startOf(this.#head);
    const position = end > freeBytes ? this.#head + freeBytes : this.#head;
    this.#arenaAt(position).bytes.set(bytes.subarray(0, end), this.#startOf(position));
    this.#head = position + end;
    return position;
  }

  /** The offset of a position within its arena. Positions outgrow 32 bits, for which `%` would be slow. */
  #startOf(position: number): number {
    return (position - Math.floor(position / this.#arenaBytes) * this.#arenaBytes) | 0;
  }

  #arenaAt(position: number): ByteView {
    const lapBytes = Math.floor(position / this.#ringBytes) * this.#ringBytes;
    const number = Math.floor((position - lapBytes) / this.#arenaBytes);
    this.#arenas[number] ??= byteView(new Uint8Array(this.#arenaBytes));
    return this.#arenas[number];
  }

  #load(source: ValueFile, offset: number, end: number, block: Block): void {
    const length = end - offset;
    const isNear =
      length <= blockBytesMax &&
      this.#missValueFile === source.number &&
      Math.abs(offset - this.#missOffset) < nearBytes;
    this.#missValueFile = source.number;
    this.#missOffset = offset;
    this.#largeBlock = undefined;
    // Avoid `Buffer`: callers copy values with `slice`, and `Buffer.slice` does not copy.
    if (this.#stored.bytes.length < length)
      this.#stored = byteView(new Uint8Array(Math.max(length, 4 * blockBytesMax)));
    const isRead = this.#fetch(source, offset, end, isNear);
    const damageError = () => damagedBytes(source.path, offset, end);
    if (!isRead || !block.openStored(this.#stored, 0, length, source.dictionary, damageError)) throw damageError();
  }

  /** Copies a block's stored bytes into `#stored`. Returns false if the file is too short. */
  #fetch(source: ValueFile, offset: number, end: number, isNear: boolean): boolean {
    const { bytes } = this.#stored;
    if (offset >= source.writtenBytes) {
      const block = unwrittenAt(this.unwritten, source, offset);
      bytes.set(block.slab.subarray(block.start, block.end));
      return true;
    }
    if (isNear && this.#windows.copy(source, offset, end, bytes, 0)) return true;
    return this.reader.readNow(source, bytes, 0, end - offset, offset) === end - offset;
  }
}
