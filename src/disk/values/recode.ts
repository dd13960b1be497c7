/**
 * Produces the content of a new value file from the remaining rows of others, and compresses it if that is worth it.
 * The dictionary is an even sample of the rows. It only reads, and usually runs in a thread: see `recoder.ts`.
 */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import { Compressor, type Viewed, viewed } from '../../wire/lz.js';
import { damagedBytes } from '../damage.js';
import { type Io, type OpenFile, withFileNow } from '../io.js';
import { Block, BlockWriter, blockHeaderBytes, dictionaryIn, encodeDictionary, packBlock } from './block.js';
import { BlockIndex, hasBit } from './block-index.js';

const dictionaryBytesMax = 64 << 10;
const sampleBytesMax = 16 << 10;
/** Data is left uncompressed if it is smaller than this, or if compression does not shrink it below this ratio. */
const compressedBytesMin = 64 << 10;
const keptShareMax = 0.75;
const readBytes = 128 << 10;

export interface RecodeSource {
  readonly path: string;
  /** The file's packed block index. */
  readonly index: Bytes;
  readonly length: number;
  readonly rows: number;
  readonly leftOut: Uint32Array;
}

export interface RecodeTask {
  readonly sources: readonly RecodeSource[];
  readonly liveBytes: number;
  /** With `required`, incompressible rows produce no output. */
  readonly compression: 'none' | 'optional' | 'required';
  /** The number of row bytes to scan per piece. */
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

export function* recode(
  io: Io,
  { sources, liveBytes, compression, pieceBytes }: RecodeTask,
): Generator<Piece, undefined> {
  const readers = sources.map((source) => new SourceReader(io, source));
  const dictionary =
    compression === 'none' || liveBytes < io.scaled(compressedBytesMin) ? undefined : dictionaryFor(readers, liveBytes);
  if (dictionary === undefined && compression === 'required') return;
  const output = new Output(io, dictionary);
  let seenBytes = 0;
  for (const reader of readers) {
    for (const number of reader.liveBlocks) {
      seenBytes += reader.eachRow(number, io.scaled(readBytes), output.add);
      if (seenBytes < pieceBytes) continue;
      seenBytes = 0;
      yield output.take();
    }
  }
  output.finishBlock();
  yield output.take();
}

function dictionaryFor(readers: readonly SourceReader[], liveBytes: number): Bytes | undefined {
  const blocks = readers.flatMap((reader) => reader.liveBlocks.map((number) => ({ reader, number })));
  let step = 0;
  const sample = (wantedBytes: number) => {
    const samples: Bytes[] = [];
    for (let left = wantedBytes; left > 0 && blocks.length > 0; ) {
      // Sample at multiples of the golden ratio, which are evenly spread for any number of samples.
      const { reader, number } = blocks[Math.floor(((++step * 0.618_034) % 1) * blocks.length)] as (typeof blocks)[0];
      const rows: Bytes[] = [];
      reader.eachRow(number, 0, (block) => rows.push(block.rowBytes()));
      const bytes = concatBytes(rows).slice(0, Math.min(left, sampleBytesMax));
      samples.push(bytes);
      left -= bytes.length;
    }
    return samples;
  };
  const size = Math.min(dictionaryBytesMax, liveBytes >>> 5);
  const dictionary = concatBytes(sample(size));
  const compressor = new Compressor(dictionary);
  const keptBytes = sample(2 * size).reduce((sum, bytes) => sum + compressor.compress(bytes).length, 0);
  return dictionary.length > 0 && keptBytes <= keptShareMax * 2 * size ? dictionary : undefined;
}

class SourceReader {
  /** The blocks that have at least one live row. */
  readonly liveBlocks: number[] = [];
  readonly #source: RecodeSource;
  readonly #index = new BlockIndex();
  readonly #block = new Block();
  #dictionary: Viewed | undefined;
  #window = viewed(noBytes);
  #from = 0;
  #to = 0;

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
      while (row < end && hasBit(source.leftOut, row)) row++;
      if (row < end) this.liveBlocks.push(number);
    }
  }

  /** Visits a block's rows, and returns its size. */
  eachRow(number: number, aheadBytes: number, visit: (block: Block) => void): number {
    const [index, block, { path, length, leftOut }] = [this.#index, this.#block, this.#source];
    if (index.dictionaryBytes > 0) this.#dictionary ??= dictionaryIn(this.#read(0, index.dictionaryBytes));
    const offset = index.offsetOf(number);
    const end = number + 1 < index.count ? index.offsetOf(number + 1) : length;
    if (offset < this.#from || end > this.#to) this.#read(offset, Math.max(end - offset, aheadBytes));
    if (end > this.#to || !block.openStored(this.#window, offset - this.#from, end - this.#from, this.#dictionary))
      throw damagedBytes(path, offset, end);
    for (; block.hasRow; block.next()) if (!hasBit(leftOut, index.rowsBefore(number) + block.position)) visit(block);
    return block.end - block.start;
  }

  /** The file is not kept open, because the thread may be ended at any time. */
  #read(offset: number, length: number): Bytes {
    if (this.#window.bytes.length < length) this.#window = viewed(new Uint8Array(length));
    this.#from = offset;
    const read = (file: OpenFile) => file.readNow(this.#window.bytes, 0, length, offset);
    this.#to = offset + withFileNow(this.io, this.#source.path, 'read', read);
    return this.#window.bytes.subarray(0, length);
  }
}

class Output {
  readonly #compressor: Compressor | undefined;
  readonly #writer: BlockWriter;
  /** The dictionary, decoded as a reader of the file would decode it. */
  readonly #dictionary: Viewed | undefined;
  readonly #readBack = new Block();
  #index = new BlockIndex();
  /** The piece being built. */
  #bytes: Bytes;
  #end: number;
  #length: number;
  #rows = 0;
  #plainBytes = 0;

  constructor(io: Io, dictionary: Bytes | undefined) {
    this.#compressor = dictionary && new Compressor(dictionary);
    this.#writer = new BlockWriter(16 << 10, dictionary !== undefined, io);
    this.#bytes = dictionary ? encodeDictionary(dictionary) : noBytes;
    this.#dictionary = dictionaryIn(this.#bytes);
    this.#length = this.#end = this.#bytes.length;
  }

  readonly add = (block: Block): void => {
    if (!this.#writer.fits(block.valueLength)) {
      this.finishBlock();
      this.#writer.begin(block.valueLength);
    }
    this.#writer.add(block.main, block.sub, block.isTombstone, block.value());
  };

  finishBlock(): void {
    const writer = this.#writer;
    if (writer.isEmpty) return;
    const plain = writer.slab.subarray(writer.start, writer.end);
    this.#index.add(writer.firstMain, writer.firstSub, this.#length, this.#rows, writer.isDense);
    this.#rows += writer.rows;
    this.#plainBytes += plain.length;
    writer.finish();
    [writer.start, writer.end] = [0, blockHeaderBytes];
    const stored = this.#compressor ? packBlock(plain, this.#compressor) : plain;
    if (stored !== plain) this.#verify(stored, plain);
    if (this.#end + stored.length > this.#bytes.length)
      this.#bytes = concatBytes([this.#bytes, new Uint8Array(Math.max(this.#end, stored.length))]);
    this.#bytes.set(stored, this.#end);
    this.#end += stored.length;
    this.#length += stored.length;
  }

  /** Checks that a block decompresses correctly, because the original is about to be deleted. */
  #verify(stored: Bytes, plain: Bytes): void {
    const block = this.#readBack;
    const isRead = block.openStored(viewed(stored), 0, stored.length, this.#dictionary);
    if (
      !isRead ||
      Buffer.compare(block.bytes.subarray(blockHeaderBytes, block.end), plain.subarray(blockHeaderBytes)) !== 0
    )
      throw new Error('a compressed block does not match its original');
  }

  take(): Piece {
    const [bytes, index] = [this.#bytes.slice(0, this.#end), this.#index.pack(0, this.#index.count)];
    this.#end = 0;
    this.#index = new BlockIndex();
    return { bytes, index, rows: this.#rows, plainBytes: this.#plainBytes };
  }
}
