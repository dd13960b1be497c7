/**
 * A direct-mapped cache of recently read blocks, in memory that is allocated once. Blocks larger than a slot bypass it,
 * except that the most recent one is kept.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { type ByteView, byteView } from '../../wire/lz.js';
import { damagedBytes } from '../damage.js';
import type { Io } from '../io.js';
import { type Block, blockBytesMax } from './block.js';
import type { ReadAhead } from './read-ahead.js';
import { ReadWindows, type WindowSource } from './read-windows.js';

const slotBytes = blockBytesMax;
const slotsPerArenaMax = 1024;
const empty = -1;

class Arena {
  /** Not a `Buffer`: views of a `Buffer` cost twice as much, and every value that is read is a view. */
  readonly bytes: Bytes;
  readonly view: DataView;

  constructor(slots: number) {
    this.bytes = new Uint8Array(slotBytes * slots);
    this.view = new DataView(this.bytes.buffer);
  }
}

/** The file from which the cache reads. */
export interface BlockSource extends WindowSource {
  readonly dictionary: ByteView | undefined;
}

/** Two misses within this distance indicate a scan of the file, which enables read-ahead. */
const nearBytes = 256 << 10;

export class BlockCache {
  readonly #slots: number;
  readonly #fileNumbers: Float64Array;
  readonly #offsets: Float64Array;
  readonly #lengths: Uint16Array;
  readonly #arenas: (Arena | undefined)[] = [];
  readonly #windows: ReadWindows;
  /** Position of the last miss. */
  #missValueFile = empty;
  #missOffset = 0;
  /** Buffers for the last miss: its stored bytes, and its decoded bytes if they are too large for a slot. */
  #stored = byteView(noBytes);
  #largeBlock: (ByteView & { readonly end: number }) | undefined;

  constructor(
    io: Io,
    sizeBytes: number,
    private readonly reader: ReadAhead,
  ) {
    this.#slots = Math.ceil(io.scaled(Math.max(slotsPerArenaMax * slotBytes, sizeBytes)) / slotBytes);
    this.#windows = new ReadWindows(io, reader);
    this.#fileNumbers = new Float64Array(this.#slots).fill(empty);
    this.#offsets = new Float64Array(this.#slots);
    this.#lengths = new Uint16Array(this.#slots);
  }

  /**
   * Opens `block` on the bytes [offset, end) of the value file. The next call may overwrite those bytes, so always pass
   * the same `block`.
   */
  read(source: BlockSource, offset: number, end: number, block: Block): void {
    if (this.#largeBlock !== undefined && this.#missValueFile === source.number && this.#missOffset === offset)
      return block.open(this.#largeBlock.bytes, this.#largeBlock.view, 0, this.#largeBlock.end);
    const slot = ((offset >>> 6) ^ Math.imul(source.number, 0x9e3779b1)) & 0x7fff_ffff;
    const at = slot % this.#slots;
    const isHit = this.#fileNumbers[at] === source.number && this.#offsets[at] === offset;
    if (!isHit) this.#load(source, offset, end, block);
    if (!isHit && block.end > slotBytes) {
      this.#largeBlock = { bytes: block.bytes, view: block.view, end: block.end };
      return;
    }
    const arena = this.#arena(Math.floor(at / slotsPerArenaMax));
    const start = (at % slotsPerArenaMax) * slotBytes;
    if (!isHit) {
      arena.bytes.set(block.bytes.subarray(0, block.end), start);
      this.#fileNumbers[at] = source.number;
      this.#offsets[at] = offset;
      this.#lengths[at] = block.end;
    }
    block.reopen(arena.bytes, arena.view, start, start + (this.#lengths[at] as number));
  }

  #load(source: BlockSource, offset: number, end: number, block: Block): void {
    const length = end - offset;
    const isNear =
      length <= slotBytes && this.#missValueFile === source.number && Math.abs(offset - this.#missOffset) < nearBytes;
    this.#missValueFile = source.number;
    this.#missOffset = offset;
    this.#largeBlock = undefined;
    // Avoid `Buffer`: callers copy values with `slice`, and `Buffer.slice` does not copy.
    if (this.#stored.bytes.length < length) this.#stored = byteView(new Uint8Array(Math.max(length, 4 * slotBytes)));
    const { bytes } = this.#stored;
    const isRead =
      (isNear && this.#windows.copy(source, offset, end, bytes, 0)) ||
      this.reader.readNow(source, bytes, 0, length, offset) === length;
    const damageError = () => damagedBytes(source.path, offset, end);
    if (!isRead || !block.openStored(this.#stored, 0, length, source.dictionary, damageError)) throw damageError();
  }

  #arena(number: number): Arena {
    this.#arenas[number] ??= new Arena(Math.min(this.#slots, slotsPerArenaMax));
    return this.#arenas[number];
  }
}
