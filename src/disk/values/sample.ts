/**
 * A sample of rows, from which a dictionary is chosen.
 *
 * A dictionary has the form of a plain block, whose values may be cut short. So it names the revisions whose data it
 * holds, and a defragmentation can tell whether one of them has been dropped.
 */
import { byteView } from '../../base/byte-view.js';
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Io } from '../io.js';
import type { Zstd } from '../zstd.js';
import { Block } from './block.js';
import { blockHeaderBytes, rowHeaderBytes } from './block-format.js';
import { createDictionary, type Dictionary, noDictionary } from './dictionary.js';

/** With the part that crosses this size, a dictionary still fits into one frame. */
const dictionaryBytesMax = 112 << 10;
/** A part has the rows of one block, until it reaches the first size. A value is cut at the second. */
const partBytes = { min: 1024, valueMax: 8 << 10 };
/** A new dictionary must save this much, because blocks can be copied only between files with the same one. */
const gainMin = 0.05;

export class Sample {
  /** The size at which the sample is full. One half becomes the dictionary, and the other tests it. */
  readonly bytesMax: number;
  readonly #partBytesMin: number;
  readonly #halves: readonly [Bytes[], Bytes[]] = [[], []];
  bytes = 0;

  /** `dataBytes`: the size of the rows that the dictionary is for. */
  constructor(
    private readonly io: Pick<Io, 'scaled'>,
    private readonly dataBytes: number,
  ) {
    this.bytesMax = 2 * Math.min(dictionaryBytesMax, Math.ceil(dataBytes / 32));
    this.#partBytesMin = Math.min(io.scaled(partBytes.min), this.bytesMax / 8);
  }

  get isFull(): boolean {
    return this.bytes >= this.bytesMax;
  }

  /** Takes rows from the cursor on. `skipDropped` moves it to the next row that may be taken, if there is one. */
  add(block: Block, skipDropped = () => block.hasRow): void {
    const rows: Bytes[] = [];
    const before = this.bytes;
    for (; this.bytes - before < this.#partBytesMin && skipDropped(); block.next()) {
      const length = Math.min(block.value().length, partBytes.valueMax, Math.ceil(this.bytesMax / 8));
      const row = byteView(block.bytes.slice(block.row, block.row + rowHeaderBytes + length));
      row.view.setUint32(rowHeaderBytes - 4, length, true);
      rows.push(row.bytes);
      this.bytes += row.bytes.length;
    }
    const [content, tests] = this.#halves;
    (sizeOf(content) <= sizeOf(tests) ? content : tests).push(concatBytes(rows));
  }

  /** Returns a dictionary made of this sample, or `current` if that is about as good. */
  choose(current: Dictionary<Zstd> = noDictionary): Dictionary<Zstd> {
    const [content, tests] = this.#halves;
    const candidate = createDictionary(concatBytes([new Uint8Array(blockHeaderBytes), ...content]));
    if (candidate === undefined) return current;
    const output = new Writer();
    /** The expected size of a file, with its two copies of the dictionary. */
    const storedBytesWith = ({ codec, stored }: Dictionary<Zstd>) => {
      output.reset();
      for (const part of tests) codec.compress(part, 0, part.length, output);
      return (output.at / sizeOf(tests)) * this.dataBytes + (stored.length > 0 ? this.io.scaled(2 * stored.length) : 0);
    };
    const isBetter = storedBytesWith(candidate) < (1 - gainMin) * storedBytesWith(current);
    if (!isBetter) candidate.codec.release();
    return isBetter ? candidate : current;
  }
}

const sizeOf = (parts: readonly Bytes[]): number => parts.reduce((bytes, { length }) => bytes + length, 0);

/** Whether the dictionary holds data of a revision that is no longer live. */
export function holdsDroppedRow({ codec }: Dictionary<Zstd>, isLive: (main: number, sub: number) => boolean): boolean {
  const [rows, { bytes, view }] = [new Block(), byteView(codec.dictionary)];
  for (rows.open(bytes, view, 0, bytes.length); rows.row + rowHeaderBytes <= rows.end; rows.next())
    if (!isLive(rows.main, rows.sub)) return true;
  return false;
}
