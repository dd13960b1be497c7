/**
 * Copies the live rows of some value files into the content of a new one, compressed if that saves enough space. The
 * dictionary is a uniform sample of the rows. This module writes no files, and usually runs in a thread: see
 * `recoder.ts`.
 */

import { type ByteView, byteView } from '../../base/byte-view.js';
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import type { Work } from '../../base/tasks/work.js';
import { damagedBytes } from '../damage.js';
import { type Io, type OpenFile, withFileNow } from '../io.js';
import { Compressor } from '../migrations/lz.js';
import {
  Block,
  BlockWriter,
  blockBytesMax,
  blockHeaderBytes,
  dictionaryIn,
  encodeDictionary,
  packBlock,
  packBlockInSlices,
  packedBlock,
} from './block.js';
import { BlockIndex, hasBit } from './block-index.js';

const dictionaryBytesMax = 64 << 10;
const sampleBytesMax = 16 << 10;
/** Data is left uncompressed if it is smaller than this, or if compression does not shrink it below this ratio. */
const compressedBytesMin = 64 << 10;
const ratioMax = 0.75;
/** Smaller blocks are faster to read, and may take this much more disk, with their headers and index entries. */
const smallBlocksGrowthMax = 1.15;
const blockOverheadBytes = 24;
const readBytes = 128 << 10;

export interface RecodeSource {
  readonly path: string;
  /** The file's packed block index. */
  readonly index: Bytes;
  readonly length: number;
  readonly rows: number;
  readonly omitted: Uint32Array;
}

export interface RecodeTask {
  readonly sources: readonly RecodeSource[];
  readonly liveBytes: number;
  /** With `required`, incompressible rows produce no output. */
  readonly compression: 'none' | 'optional' | 'required';
  /** The number of row bytes to scan per piece, and to unpack or compress between two pauses. */
  readonly pieceBytes: number;
}

/** The next bytes of the file, with the packed index of their blocks. */
export interface Piece {
  readonly bytes: Bytes;
  readonly index: Bytes;
  /** Running totals for the new file. */
  readonly rows: number;
  readonly plainBytes: number;
}

/** Like `recodeInSlices`, but without the pauses. Used in a dedicated thread. */
export function* recode(io: Io, task: RecodeTask): Generator<Piece, undefined> {
  for (const piece of recodeInSlices(io, task)) if (piece !== undefined) yield piece;
}

/** Yields the pieces of the new file, and undefined at each point where a long step can pause. */
export function* recodeInSlices(io: Io, task: RecodeTask): Generator<Piece | undefined, undefined, undefined> {
  const { sources, liveBytes, compression, pieceBytes } = task;
  const readers = sources.map((source) => new SourceReader(io, source));
  const triesCompression = compression !== 'none' && liveBytes >= io.scaled(compressedBytesMin);
  const codec = triesCompression ? yield* tryCompression(readers, task) : undefined;
  if (codec === undefined && compression === 'required') return;
  const output = new OutputBuilder(io, codec);
  if (codec !== undefined) yield;
  // A value larger than this gets its own block, and is compressed separately.
  const largeBytes = Math.max(pieceBytes, blockBytesMax);
  let seenBytes = 0;
  for (const reader of readers) {
    for (const number of reader.liveBlocks) {
      const block = reader.open(number, io.scaled(readBytes));
      for (; reader.findLiveRow(); block.next()) {
        if (block.valueLength <= largeBytes) output.add(block);
        else yield* output.addInSlices(block, pieceBytes);
      }
      seenBytes += block.end - block.start;
      if (seenBytes < pieceBytes) continue;
      seenBytes = 0;
      yield output.take();
    }
  }
  output.finishBlock();
  yield output.take();
}

interface Compression {
  readonly dictionary: Bytes;
  readonly compressor: Compressor;
  /** The size of a block that is unpacked as a whole. */
  readonly wholeBytes: number;
}

/** Builds a dictionary from one sample and tests it on another. Returns undefined if the ratio is too poor. */
function* tryCompression(readers: readonly SourceReader[], task: RecodeTask): Work<Compression | undefined> {
  const sampler = new Sampler(readers, task.pieceBytes);
  const size = Math.min(dictionaryBytesMax, task.liveBytes >>> 5);
  const parts: Bytes[] = [];
  yield* sampler.take({ wantedBytes: size }, (bytes) => parts.push(bytes));
  const dictionary = concatBytes(parts);
  const compressor = new Compressor(dictionary);
  let packedBytes = 0;
  const blocks: Bytes[] = [];
  // The copy joins the live rows of sparse blocks, so this sample does too.
  yield* sampler.take({ wantedBytes: 2 * size, sampleBytesMin: 0.75 * blockBytesMax }, (bytes) => {
    blocks.push(bytes.subarray(0, blockBytesMax));
    packedBytes += compressor.compress(bytes).length;
  });
  const ratio = packedBytes / (2 * size);
  if (dictionary.length === 0 || !(ratio <= ratioMax)) return undefined;
  return { dictionary, compressor, wholeBytes: yield* chooseWholeBytes(blocks, compressor, ratio) };
}

/**
 * Chooses the size of the blocks of small values, by trying it on a sample. The ratio alone does not suffice. If ten
 * keys are updated in turn, each row repeats the tenth before it, and a block of five rows has nothing to refer to.
 */
function* chooseWholeBytes(blocks: readonly Bytes[], compressor: Compressor, ratio: number): Work<number> {
  const storedBytesWith = (wholeBytes: number) => {
    let bytes = 0;
    for (const block of blocks)
      for (let at = 0; at < block.length; at += wholeBytes)
        bytes += blockOverheadBytes + compressor.compress(block.subarray(at, at + wholeBytes)).length;
    return bytes;
  };
  const smallest = Math.max(packedBlock.wholeBytesMin, Math.ceil(packedBlock.storedBytes / ratio));
  const storedBytesMax = smallest < blockBytesMax ? smallBlocksGrowthMax * storedBytesWith(blockBytesMax) : 0;
  for (let wholeBytes = smallest; wholeBytes < blockBytesMax; wholeBytes *= 2) {
    yield;
    if (storedBytesWith(wholeBytes) <= storedBytesMax) return wholeBytes;
  }
  return blockBytesMax;
}

interface SampleSizes {
  readonly wantedBytes: number;
  readonly sampleBytesMin?: number;
}

class Sampler {
  readonly #blocks: readonly { readonly reader: SourceReader; readonly number: number }[];
  #step = 0;

  constructor(
    readers: readonly SourceReader[],
    private readonly sliceBytes: number,
  ) {
    this.#blocks = readers.flatMap((reader) => reader.liveBlocks.map((number) => ({ reader, number })));
  }

  /** Each sample has the live rows of one block, and of the next ones until it has `sampleBytesMin`. */
  *take({ wantedBytes, sampleBytesMin = 1 }: SampleSizes, visit: (sample: Bytes) => void): Work<void> {
    let seenBytes = 0;
    for (let left = wantedBytes; left > 0;) {
      // Sample at multiples of the golden ratio, which are evenly spread for any number of samples.
      let at = Math.floor(((++this.#step * 0.618_034) % 1) * this.#blocks.length);
      const rows: Bytes[] = [];
      for (let rowBytes = 0; rowBytes < sampleBytesMin; at++) {
        const chosen = this.#blocks[at];
        if (chosen === undefined) break;
        const block = chosen.reader.open(chosen.number, 0);
        for (; chosen.reader.findLiveRow(); block.next()) {
          yield* block.unpackInSlices(this.sliceBytes);
          const row = block.rowBytes().slice(0, sampleBytesMax);
          rows.push(row);
          rowBytes += row.length;
        }
        seenBytes += block.end - block.start;
        if (seenBytes < this.sliceBytes) continue;
        seenBytes = 0;
        yield;
      }
      if (rows.length === 0) return;
      const bytes = concatBytes(rows).slice(0, Math.min(left, sampleBytesMax));
      visit(bytes);
      left -= bytes.length;
    }
  }
}

class SourceReader {
  /** The blocks that have at least one live row. */
  readonly liveBlocks: number[] = [];
  readonly #source: RecodeSource;
  readonly #index = new BlockIndex();
  readonly #block = new Block();
  #dictionary: ByteView | undefined;
  #window = byteView(noBytes);
  #from = 0;
  #to = 0;
  #rowsBefore = 0;

  constructor(
    private readonly io: Io,
    source: RecodeSource,
  ) {
    this.#source = source;
    const index = this.#index;
    index.unpack(source.index);
    for (let number = 0; number < index.count; number++) {
      const end = number + 1 < index.count ? index.rowsBefore(number + 1) : source.rows;
      let row = index.rowsBefore(number);
      while (row < end && hasBit(source.omitted, row)) row++;
      if (row < end) this.liveBlocks.push(number);
    }
  }

  /** Opens block `number`. The result is valid until the next call. */
  open(number: number, aheadBytes: number): Block {
    const [index, block, { path, length }] = [this.#index, this.#block, this.#source];
    if (index.dictionaryBytes > 0) this.#dictionary ??= dictionaryIn(this.#read(0, index.dictionaryBytes));
    const offset = index.offsetOf(number);
    const end = number + 1 < index.count ? index.offsetOf(number + 1) : length;
    if (offset < this.#from || end > this.#to) this.#read(offset, Math.max(end - offset, aheadBytes));
    const damage = () => damagedBytes(path, offset, end);
    const from = this.#from;
    if (end > this.#to || !block.openStored(this.#window, offset - from, end - from, this.#dictionary, damage))
      throw damage();
    this.#rowsBefore = index.rowsBefore(number);
    return block;
  }

  /** Advances the open block past the rows that are left out. Returns false at its end. */
  findLiveRow(): boolean {
    const block = this.#block;
    while (block.hasRow && hasBit(this.#source.omitted, this.#rowsBefore + block.position)) block.next();
    return block.hasRow;
  }

  /** Reads into the window. Keeps no file open, because the thread may be terminated at any moment, and leak it. */
  #read(offset: number, length: number): Bytes {
    if (this.#window.bytes.length < length) this.#window = byteView(new Uint8Array(length));
    this.#from = offset;
    const read = (file: OpenFile) => file.readNow(this.#window.bytes, 0, length, offset);
    this.#to = offset + withFileNow(this.io, this.#source.path, 'read', read);
    return this.#window.bytes.subarray(0, length);
  }
}

const mismatch = () => new Error('a compressed block does not match its original');

class OutputBuilder {
  readonly #compressor: Compressor | undefined;
  readonly #writer: BlockWriter;
  /** The dictionary, decoded as a reader of the file would decode it. */
  readonly #dictionary: ByteView | undefined;
  readonly #readBack = new Block();
  #index = new BlockIndex();
  /** The piece being built. */
  #bytes: Bytes;
  #end: number;
  #length: number;
  #rows = 0;
  #plainBytes = 0;

  constructor(io: Io, codec: Compression | undefined) {
    this.#compressor = codec?.compressor;
    this.#writer = new BlockWriter(16 << 10, io, codec?.wholeBytes);
    this.#bytes = codec ? encodeDictionary(codec.dictionary) : noBytes;
    this.#dictionary = dictionaryIn(this.#bytes);
    this.#length = this.#end = this.#bytes.length;
  }

  add(block: Block): void {
    if (!this.#writer.fits(block.valueLength)) {
      this.finishBlock();
      this.#writer.begin(block.valueLength);
    }
    this.#writer.add(block.main, block.sub, block.isTombstone, block.value());
  }

  /** Adds a row that shares its block with no other, and finishes that block. */
  *addInSlices(block: Block, sliceBytes: number): Work<void> {
    yield* block.unpackInSlices(sliceBytes);
    this.add(block);
    const plain = this.#takeBlock();
    if (this.#compressor === undefined) return void this.#store(plain);
    yield;
    const packed = yield* packBlockInSlices(plain, this.#compressor, sliceBytes);
    const stored = this.#store(packed);
    if (packed === plain) return;
    yield;
    this.#openReadBack(stored);
    yield* this.#readBack.unpackInSlices(sliceBytes);
    this.#verify(plain);
  }

  finishBlock(): void {
    if (this.#writer.isEmpty) return;
    const plain = this.#takeBlock();
    const packed = this.#compressor ? packBlock(plain, this.#compressor) : plain;
    const stored = this.#store(packed);
    if (packed === plain) return;
    this.#openReadBack(stored);
    this.#verify(plain);
  }

  /** Finishes and indexes the current block. Returns its bytes, which are valid until the next row is added. */
  #takeBlock(): Bytes {
    const writer = this.#writer;
    const plain = writer.slab.subarray(writer.start, writer.end);
    this.#index.add(writer.firstMain, writer.firstSub, this.#length, this.#rows, writer.isDense);
    this.#rows += writer.rows;
    this.#plainBytes += plain.length;
    writer.finish();
    [writer.start, writer.end] = [0, blockHeaderBytes];
    return plain;
  }

  /** Appends a block to the piece, and returns a view of the appended bytes. */
  #store(block: Bytes): Bytes {
    if (this.#end + block.length > this.#bytes.length)
      this.#bytes = concatBytes([this.#bytes, new Uint8Array(Math.max(this.#end, block.length))]);
    this.#bytes.set(block, this.#end);
    this.#end += block.length;
    this.#length += block.length;
    return this.#bytes.subarray(this.#end - block.length, this.#end);
  }

  #openReadBack(stored: Bytes): void {
    if (!this.#readBack.openStored(byteView(stored), 0, stored.length, this.#dictionary, mismatch)) throw mismatch();
  }

  /** Checks that a block decompresses correctly, because the original is about to be deleted. */
  #verify(plain: Bytes): void {
    const block = this.#readBack;
    // Large values are unpacked when they are read.
    for (; block.hasRow; block.next()) block.value();
    if (Buffer.compare(block.bytes.subarray(blockHeaderBytes, block.end), plain.subarray(blockHeaderBytes)) !== 0)
      throw mismatch();
  }

  take(): Piece {
    const [bytes, index] = [this.#bytes.slice(0, this.#end), this.#index.pack(0, this.#index.count)];
    this.#end = 0;
    this.#index = new BlockIndex();
    return { bytes, index, rows: this.#rows, plainBytes: this.#plainBytes };
  }
}
