/**
 * A cache of recently read blocks, in memory that is allocated once. Each block can be in one slot only, so a lookup is
 * a single comparison. A block larger than a slot is read into a separate buffer, which the next such block overwrites.
 */
import { readSync } from 'node:fs';
import type { Bytes } from '../../base/bytes.js';
import { DamagedFile } from '../damage.js';
import { type Block, blockBytesMax } from './block.js';
import { ReadWindows, type WindowSource } from './read-windows.js';

const slotBytes = blockBytesMax;
const slotsPerArena = 1024;
const empty = -1;

class Arena {
  /** Not a `Buffer`: views of a `Buffer` cost twice as much, and every value that is read is a view. */
  readonly bytes: Bytes = new Uint8Array(slotBytes * slotsPerArena);
  readonly view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
}

/** The file from which the cache reads. */
export interface BlockSource extends WindowSource {
  readonly path: string;
}

/** Two misses within this distance indicate that a reader is working its way through the file. */
const nearBytes = 256 << 10;

export class BlockCache {
  readonly #slots: number;
  readonly #valueFiles: Float64Array;
  readonly #offsets: Float64Array;
  readonly #arenas: (Arena | undefined)[] = [];
  readonly #windows = new ReadWindows();
  /** Position of the last miss. */
  #missValueFile = empty;
  #missOffset = 0;
  #large: Bytes = new Uint8Array(0);
  #largeView = new DataView(this.#large.buffer);

  constructor(sizeBytes: number) {
    this.#slots = Math.max(slotsPerArena, Math.floor(sizeBytes / slotBytes));
    this.#valueFiles = new Float64Array(this.#slots).fill(empty);
    this.#offsets = new Float64Array(this.#slots);
  }

  /**
   * Opens `block` on the bytes [offset, end) of the value file. They stay valid until the next call, so all calls must
   * have the same `block`.
   */
  read(source: BlockSource, offset: number, end: number, block: Block): void {
    if (end - offset > slotBytes) {
      this.#readLarge(source, offset, end, block);
      return;
    }
    const slot = ((offset >>> 6) ^ Math.imul(source.number, 0x9e3779b1)) >>> 0;
    const at = slot % this.#slots;
    const arena = this.#arena(Math.floor(at / slotsPerArena));
    const start = (at % slotsPerArena) * slotBytes;
    if (this.#valueFiles[at] === source.number && this.#offsets[at] === offset)
      return block.reopen(arena.bytes, arena.view, start, start + end - offset);
    block.open(arena.bytes, arena.view, start, start + end - offset);
    this.#valueFiles[at] = empty;
    this.#fill(source, arena.bytes, start, offset, end, block);
    this.#valueFiles[at] = source.number;
    this.#offsets[at] = offset;
  }

  #fill(source: BlockSource, bytes: Bytes, start: number, offset: number, end: number, block: Block): void {
    const near = this.#missValueFile === source.number && Math.abs(offset - this.#missOffset) < nearBytes;
    this.#missValueFile = source.number;
    this.#missOffset = offset;
    if (near && this.#windows.copy(source, offset, end, bytes, start)) {
      if (!block.isWhole()) throw corrupt(source, offset, end);
    } else fill(source, bytes, start, offset, end, block);
  }

  #readLarge(source: BlockSource, offset: number, end: number, block: Block): void {
    if (this.#large.length < end - offset || this.#large.length > 16 * (end - offset)) {
      // Not a `Buffer` either: callers copy values with `slice`, and `Buffer.slice` does not copy.
      this.#large = new Uint8Array(end - offset);
      this.#largeView = new DataView(this.#large.buffer);
    }
    block.open(this.#large, this.#largeView, 0, end - offset);
    fill(source, this.#large, 0, offset, end, block);
  }

  #arena(number: number): Arena {
    this.#arenas[number] ??= new Arena();
    return this.#arenas[number];
  }
}

function fill(source: BlockSource, bytes: Bytes, start: number, offset: number, end: number, block: Block): void {
  const read = readSync(source.file, bytes, start, end - offset, offset);
  if (read !== end - offset || !block.isWhole()) throw corrupt(source, offset, end);
}

export function corrupt(source: BlockSource, offset: number, end: number): DamagedFile {
  return new DamagedFile(source.path, `bytes ${offset} to ${end} are damaged`);
}
