/**
 * Adds rows to the end of the last value file. Each block is compressed as soon as it is finished, so a value reaches its
 * file once, in its final form.
 *
 * A file's dictionary is a sample of earlier rows. A file without one ends as soon as there is one.
 */
import type { Bytes } from '../../base/bytes.js';
import { Budget, finish, type Work } from '../../base/tasks/work.js';
import type { Io } from '../io.js';
import { frameBytesMax } from '../zstd.js';
import { Block } from './block.js';
import { BlockPacker } from './block-packer.js';
import { BlockWriter } from './block-writer.js';
import type { Changes } from './changes.js';
import { type Dictionary, isZstd, noDictionary } from './dictionary.js';
import { Sample } from './sample.js';
import type { ValueFiles } from './value-files.js';

/** The first sample is spread over this share of a file. Each further one covers more, up to a whole file. */
const sampleSpan = { firstShare: 1 / 32, growth: 4 };

export interface AppenderDeps {
  readonly io: Io;
  /** A new value file is started when the current one reaches this size, without compression. */
  readonly fileBytes: number;
  readonly valueFiles: ValueFiles;
  readonly changes: Changes;
  /** Whether rows are compressed one by one, without a dictionary. See `BlockPacker`. */
  readonly isolatesRows: () => boolean;
}

export class Appender {
  /** The block that is being filled. */
  readonly writer: BlockWriter;
  readonly #deps: AppenderDeps;
  readonly #packer: BlockPacker;
  /** The compression of a large value in `writer`, which runs ahead of `finishBlock`, and then its result. */
  #packing: Work<void> | undefined;
  #packed: Bytes | undefined;
  /** The dictionary of the next file. */
  #dictionary = noDictionary;
  #sample: Sample;
  #spanBytes: number;
  #untilSampleBytes = 0;

  constructor(deps: AppenderDeps) {
    this.#deps = deps;
    this.#packer = new BlockPacker(deps.isolatesRows);
    this.writer = new BlockWriter(deps.io);
    this.#sample = new Sample(deps.io, deps.fileBytes);
    this.#spanBytes = sampleSpan.firstShare * deps.fileBytes;
  }

  /** Called at startup. Continues the last file, unless it is full or has the codec of format 4. */
  begin(): void {
    const { valueFiles, fileBytes } = this.#deps;
    const last = valueFiles.all.at(-1);
    if (last === undefined || !isZstd(last.dictionary)) return valueFiles.tryRotate();
    this.#dictionary = last.dictionary;
    if (last.plainBytes >= fileBytes) valueFiles.tryRotate();
  }

  /** Adds a row that fits into the current block. */
  add(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    this.writer.add(main, sub, tombstone, value);
    if (value.length > frameBytesMax) void this.#packInSlices();
  }

  /** Compresses a frame per turn. If the next row or commit comes first, `finishBlock` does the rest. */
  async #packInSlices(): Promise<void> {
    const budget = new Budget(frameBytesMax);
    const packing = this.#pack(budget);
    this.#packing = packing;
    do {
      await this.#deps.io.nextTurn();
      budget.renew();
    } while (this.#packing === packing && packing.next().done !== true);
  }

  *#pack(budget?: Budget): Work<void> {
    this.#packed = yield* this.#packer.pack(this.writer, this.#fileDictionary, budget);
  }

  get #fileDictionary(): Dictionary {
    const { last } = this.#deps.valueFiles;
    return last.length === 0 ? this.#dictionary : last.dictionary;
  }

  /** Compresses the current block, which must have a row, and queues it for the next commit. */
  finishBlock(): void {
    const { writer } = this;
    const { valueFiles, changes, fileBytes, isolatesRows } = this.#deps;
    const { last } = valueFiles;
    finish(this.#packing ?? this.#pack());
    this.#packing = undefined;
    changes.addBlock(last, writer, this.#packed as Bytes, this.#fileDictionary);
    if (isolatesRows()) this.#dictionary = noDictionary;
    else this.#takeSample();
    writer.clear();
    const lacksDictionary = last.dictionary === noDictionary && this.#dictionary !== noDictionary;
    if (last.plainBytes >= fileBytes || lacksDictionary) valueFiles.tryRotate();
  }

  #takeSample(): void {
    this.#untilSampleBytes -= this.writer.length;
    if (this.#untilSampleBytes > 0) return;
    const { io, fileBytes } = this.#deps;
    const [sample, rows] = [this.#sample, new Block()];
    const before = sample.bytes;
    this.writer.open(rows);
    sample.add(rows);
    this.#untilSampleBytes = ((sample.bytes - before) / sample.bytesMax) * this.#spanBytes;
    if (!sample.isFull) return;
    this.#dictionary = sample.choose(this.#dictionary);
    this.#sample = new Sample(io, fileBytes);
    this.#spanBytes = Math.min(fileBytes, sampleSpan.growth * this.#spanBytes);
  }

  /** Starts a new file, whose dictionary will hold nothing of the rows so far. The current block must be empty. */
  startOver(): void {
    const { io, valueFiles, fileBytes } = this.#deps;
    if (valueFiles.last.index.count > 0) valueFiles.rotate();
    this.#dictionary = noDictionary;
    this.#sample = new Sample(io, fileBytes);
    this.#spanBytes = sampleSpan.firstShare * fileBytes;
    this.#untilSampleBytes = 0;
  }
}
