/**
 * The compressed blocks of format 4. Their files stay in use until their space is reclaimed.
 *
 * Only a repair still encodes such a block. It has no summary, so nothing but its checksum can prove its rows.
 */
import { type ByteView, byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import { blockBytesMax, blockHeaderBytes, blockKind, contentAt, rowHeaderBytes, seal } from '../values/block-format.js';
import { Compressor, Decompressor } from './lz.js';

const decompressor = new Decompressor();

export class Lz {
  readonly name = 'lz';
  readonly frameBytes = Number.POSITIVE_INFINITY;
  readonly #dictionary: ByteView;

  constructor(readonly dictionary: Bytes) {
    this.#dictionary = byteView(dictionary);
  }

  /** Fills `output[from, to)` from `input[start, end)`. Returns false if the input is invalid. */
  unpack(input: ByteView, start: number, end: number, output: ByteView, from: number, to: number): boolean {
    return decompressor.open(input, start, end).fill(output, from, to, this.#dictionary);
  }

  /** Compresses a plain block to the same bytes as format 4 did. */
  pack(plain: Bytes): Bytes {
    const [compressor, output, { view }] = [new Compressor(this.dictionary), new Writer(), byteView(plain)];
    output.at = contentAt.lz;
    if (plain.length <= blockBytesMax) {
      const frame = compressor.compress(plain.subarray(blockHeaderBytes));
      output.raw(frame, 0, frame.length);
    } else {
      for (let row = blockHeaderBytes, end = 0; row < plain.length; row = end) {
        end = row + rowHeaderBytes + view.getUint32(row + 12, true);
        const frame = compressor.compress(plain.subarray(row + rowHeaderBytes, end));
        output.raw(plain, row, row + rowHeaderBytes);
        for (let shift = 0; shift < 32; shift += 8) output.byte(frame.length >>> shift);
        output.raw(frame, 0, frame.length);
      }
    }
    const block = byteView(output.copy());
    block.view.setUint32(blockHeaderBytes, plain.length - blockHeaderBytes, true);
    return seal(block.bytes, blockKind.lz);
  }
}
