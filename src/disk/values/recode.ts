/**
 * Copies the live rows of some value files into a new one. A full block without dropped rows is copied as it is stored,
 * if both files have the same dictionary. Other rows are unpacked and compressed again.
 */
import { type ByteView, byteView } from '../../base/byte-view.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Budget, Work } from '../../base/tasks/work.js';
import type { Writer } from '../../wire/proto/writer.js';
import { damagedBytes } from '../damage.js';
import type { Io } from '../io.js';
import type { Zstd } from '../zstd.js';
import { Block } from './block.js';
import { blockBytesMax, blockHeaderBytes, blockKind, isIntact, kindAt, unpackedBytesAt } from './block-format.js';
import { hasBit } from './block-index.js';
import { BlockPacker } from './block-packer.js';
import { type BlockEntry, BlockWriter } from './block-writer.js';
import { type Dictionary, isZstd, noDictionary } from './dictionary.js';
import { Sample } from './sample.js';
import type { ValueFile } from './value-file.js';

/** Less data than this does not pay for a dictionary of its own. */
const sampledBytesMin = 64 << 10;
const readBytes = 128 << 10;
/** The cost of reading or unpacking a byte, where compressing one costs 1. */
const readCost = 1 / 4;

/** A value file that is being copied, and the rows to leave out. */
export interface Source {
  readonly valueFile: ValueFile;
  readonly omitted: Uint32Array;
}

export interface RecodeTask {
  readonly sources: readonly Source[];
  /** The live size of the source files when the copy began. */
  readonly liveBytes: number;
  /** The dictionary to keep. Without one, a new one is sampled from the live rows. */
  readonly dictionary: Dictionary<Zstd> | undefined;
  /** Whether rows are compressed one by one, so that no dictionary is sampled. See `BlockPacker`. */
  readonly isolatesRows: () => boolean;
  /** The new file. Its blocks are registered as they are made. */
  readonly into: ValueFile;
}

/** Appends the bytes of the new file to `output`, which the caller may empty at each pause. `budget` is in bytes. */
export function* recode(io: Io, task: RecodeTask, output: Writer, budget: Budget): Work<void> {
  const readers = task.sources.map((source) => new SourceReader(source, budget));
  const dictionary =
    task.dictionary ??
    (task.isolatesRows() ? noDictionary : yield* sampleDictionary(io, readers, task.liveBytes, budget));
  const [writer, packer] = [new BlockWriter(io), new BlockPacker(task.isolatesRows)];
  const store = (entry: BlockEntry, stored: Bytes) => {
    for (const { bytes } of task.into.addBlock(entry, stored, dictionary)) output.raw(bytes, 0, bytes.length);
  };
  function* finishBlock(): Work<void> {
    if (!writer.isEmpty) store(writer, yield* packer.pack(writer, dictionary, budget));
    writer.clear();
  }
  // Each commit ends a block. Joining the small ones saves index memory.
  const copiedBytesMin = io.scaled(blockBytesMax) / 2;
  for (const reader of readers) {
    const isShared = reader.hasDictionary(dictionary);
    for (const number of reader.liveBlocks) {
      if (budget.left <= 0) yield;
      reader.load(number, io.scaled(readBytes));
      const entry = isShared ? reader.entryIfAllLive() : undefined;
      if (entry !== undefined && entry.length >= copiedBytesMin) {
        yield* finishBlock();
        store(entry, reader.stored());
        continue;
      }
      for (const block = reader.open(); reader.skipDropped(); block.next()) {
        if (!writer.fits(block.valueLength)) yield* finishBlock();
        writer.add(block.main, block.sub, block.isTombstone, block.value());
      }
    }
  }
  yield* finishBlock();
}

function* sampleDictionary(io: Io, readers: readonly SourceReader[], liveBytes: number, budget: Budget) {
  if (liveBytes < io.scaled(sampledBytesMin)) return noDictionary;
  const sample = new Sample(io, liveBytes);
  const count = readers.reduce((sum, { liveBlocks }) => sum + liveBlocks.length, 0);
  for (let step = 1; step <= count && !sample.isFull; step++) {
    // Multiples of the golden ratio are evenly spread, for any number of samples.
    let at = Math.floor(((step * 0.618_034) % 1) * count);
    for (const reader of readers) {
      const number = reader.liveBlocks[at];
      at -= reader.liveBlocks.length;
      if (number === undefined) continue;
      reader.load(number, 0);
      sample.add(reader.open(), () => reader.skipDropped());
    }
    if (budget.left <= 0) yield;
  }
  budget.left -= 2 * sample.bytes;
  return sample.choose();
}

class SourceReader {
  /** The blocks that have at least one live row. */
  readonly liveBlocks: number[] = [];
  readonly #file: ValueFile;
  readonly #omitted: Uint32Array;
  readonly #block = new Block();
  /** The bytes [from, to) of the file. */
  #window: ByteView = byteView(noBytes);
  #from = 0;
  #to = 0;
  /** The loaded block, and its place in the window. */
  #number = 0;
  #start = 0;
  #end = 0;

  constructor(
    { valueFile, omitted }: Source,
    private readonly budget: Budget,
  ) {
    this.#file = valueFile;
    this.#omitted = omitted;
    const dropped = { droppedWord: (word: number) => omitted[word] ?? 0 };
    for (let number = 0; number < valueFile.index.count; number++)
      if (!valueFile.isBlockDropped(number, dropped)) this.liveBlocks.push(number);
  }

  hasDictionary({ codec }: Dictionary<Zstd>): boolean {
    if (this.liveBlocks.length === 0) return false;
    const own = this.#file.dictionary;
    return isZstd(own) && own.codec.id === codec.id;
  }

  /** Reads a block, which the other methods then refer to. */
  load(number: number, aheadBytes: number): void {
    const [offset, end] = [this.#file.index.offsetOf(number), this.#file.endOf(number)];
    if (offset < this.#from || end > this.#to) {
      const length = Math.max(end - offset, aheadBytes);
      if (this.#window.bytes.length < length) this.#window = byteView(new Uint8Array(length));
      this.#from = offset;
      this.#to = offset + this.#file.file.readNow(this.#window.bytes, 0, length, offset);
      this.budget.left -= readCost * length;
    }
    this.#number = number;
    this.#start = offset - this.#from;
    this.#end = end - this.#from;
    if (end > this.#to) throw this.#damage();
  }

  readonly #damage = () => damagedBytes(this.#file.path, this.#from + this.#start, this.#from + this.#end);

  /** Returns the index entry of a zstd block that has no row to leave out. */
  entryIfAllLive(): BlockEntry | undefined {
    const [{ index }, { view }, number] = [this.#file, this.#window, this.#number];
    const [first, rows] = [index.rowsBefore(number), this.#file.rowsOf(number)];
    if (kindAt(view, this.#start) !== blockKind.zstd) return undefined;
    for (let row = first; row < first + rows; row++) if (hasBit(this.#omitted, row)) return undefined;
    const length = blockHeaderBytes + unpackedBytesAt(view, this.#start);
    const [firstMain, firstSub] = [index.mainOf(number), index.subOf(number)];
    return { firstMain, firstSub, rows, isDense: index.isDense(number), length };
  }

  stored(): Bytes {
    if (!isIntact(this.#window, this.#start, this.#end)) throw this.#damage();
    return this.#window.bytes.subarray(this.#start, this.#end);
  }

  open(): Block {
    const block = this.#block;
    if (!block.openStored(this.#window, this.#start, this.#end, this.#file.dictionary, this.#damage))
      throw this.#damage();
    this.budget.left -= readCost * (block.end - block.start);
    return block;
  }

  /** Advances the open block past the rows that are left out. Returns false at its end. */
  skipDropped(): boolean {
    const [block, rowsBefore] = [this.#block, this.#file.index.rowsBefore(this.#number)];
    while (block.hasRow && hasBit(this.#omitted, rowsBefore + block.position)) block.next();
    return block.hasRow;
  }
}
