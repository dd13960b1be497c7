/**
 * Gives a block its stored form: compressed with zstd, or plain if that saves too little.
 *
 * Rule: each frame is unpacked and compared before it is stored, because the log that has the original will be deleted.
 * If they differ, the block is stored plain.
 *
 * Rule: on a member that authenticates its clients, no frame refers to another row. A value shrinks by what it shares
 * with the others, so someone could write guesses, and learn from the size on disk what they may not read.
 */
import { byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import { Budget, type Work } from '../../base/tasks/work.js';
import { Writer } from '../../wire/proto/writer.js';
import { checksum } from '../checksum.js';
import { frameBytesMax, type Zstd } from '../zstd.js';
import { Block } from './block.js';
import {
  blockBytesMax,
  blockHeaderBytes,
  blockKind,
  contentAt,
  rowHeaderBytes,
  Summary,
  seal,
} from './block-format.js';
import type { BlockWriter } from './block-writer.js';
import { type Dictionary, isZstd, noDictionary } from './dictionary.js';

/** A block that shrinks less is not worth unpacking for each read. */
const ratioMax = 0.9;

const readBack = byteView(new Uint8Array(frameBytesMax));
const unlimited = new Budget();

export class BlockPacker {
  readonly #output = new Writer(blockBytesMax);
  #stored = byteView(this.#output.bytes);
  readonly #rows = new Block();

  constructor(private readonly isolatesRows = () => false) {}

  /**
   * Returns the writer's block as it is stored, valid until the packer or the writer is used again. Charges `budget`
   * the bytes that it compresses, and pauses within a large value when that is spent.
   */
  *pack(writer: BlockWriter, dictionary: Dictionary, budget = unlimited): Work<Bytes> {
    const codec = this.#codecFor(writer, dictionary);
    const compressed = codec && (yield* this.compress(writer, codec, budget));
    const hasShrunk = compressed !== undefined && compressed.length <= ratioMax * writer.length;
    return hasShrunk ? compressed : seal(writer.bytes, blockKind.plain);
  }

  #codecFor({ rows, length }: BlockWriter, dictionary: Dictionary): Zstd | undefined {
    // A file of format 4 grows only while the disk has no inode for a new one.
    if (!isZstd(dictionary)) return undefined;
    if (!this.isolatesRows()) return dictionary.codec;
    // A frame that was made without a dictionary unpacks with any. The rows of a small block would share one frame.
    return rows === 1 || length > blockBytesMax ? noDictionary.codec : undefined;
  }

  /** Like `pack`, but returns a zstd block whatever its size, or undefined if a frame fails its round trip. */
  *compress(writer: BlockWriter, codec: Zstd, budget = unlimited): Work<Bytes | undefined> {
    const [rows, output, summary] = [this.#rows, this.#output, new Summary()];
    const plain = writer.bytes;
    const isWhole = plain.length <= blockBytesMax;
    output.at = contentAt.zstd;
    budget.left -= isWhole ? plain.length : 0;
    if (isWhole && !this.#addFrame(codec, plain, blockHeaderBytes, plain.length)) return undefined;
    for (writer.open(rows); rows.hasRow; rows.next()) {
      let start = rows.row + rowHeaderBytes;
      const end = start + rows.valueLength;
      const valueChecksum = checksum(plain, start, end, 0);
      summary.add(rows, valueChecksum);
      if (isWhole) continue;
      output.raw(plain, rows.row, start);
      this.#addNumber(valueChecksum);
      do {
        if (budget.left <= 0) yield;
        const [frameEnd, lengthAt] = [Math.min(end, start + frameBytesMax), output.at];
        this.#addNumber(0);
        if (!this.#addFrame(codec, plain, start, frameEnd)) return undefined;
        this.#view.setUint32(lengthAt, output.at - lengthAt - 4, true);
        budget.left -= frameEnd - start;
        start = frameEnd;
      } while (start < end);
    }
    this.#view.setUint32(blockHeaderBytes, plain.length - blockHeaderBytes, true);
    summary.write(this.#view);
    return seal(output.bytes.subarray(0, output.at), blockKind.zstd);
  }

  get #view(): DataView {
    if (this.#stored.bytes !== this.#output.bytes) this.#stored = byteView(this.#output.bytes);
    return this.#stored.view;
  }

  #addNumber(value: number): void {
    this.#output.reserve(4);
    this.#view.setUint32(this.#output.at, value, true);
    this.#output.at += 4;
  }

  /** Compresses `plain[start, end)`. Returns false unless the frame unpacks to the same bytes. */
  #addFrame(codec: Zstd, plain: Bytes, start: number, end: number): boolean {
    const output = this.#output;
    const frameAt = output.at;
    if (!codec.compress(plain, start, end, output)) return false;
    const stored = { bytes: output.bytes, view: this.#view };
    return (
      codec.unpack(stored, frameAt, output.at, readBack, 0, end - start) &&
      Buffer.compare(readBack.bytes.subarray(0, end - start), plain.subarray(start, end)) === 0
    );
  }
}
