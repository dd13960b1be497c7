/**
 * Remembers the CRC-32C of values that are compressed one by one, so that a compaction can hash them without unpacking
 * them again.
 *
 * Rule: a checksum is used only for the stored bytes that it was computed from. It belongs to one file, and to the
 * checksum of its block, which each scan verifies. So a hash still shows a value that a copy or a repair has changed.
 */
import type { PackedValue } from '../../mvcc/value-store.js';
import { checksum } from '../checksum.js';
import { packedBlock } from './block.js';
import type { ScanReader } from './scan-reader.js';
import type { ValueFile } from './value-file.js';

/** A block's entry is its own checksum, followed by that of each value. */
const entryWords = 1 + packedBlock.rowsMax;
/** A value whose checksum happens to be this is unpacked every time. */
const unknown = 0;

export class ValueChecksums {
  readonly #tables = new WeakMap<ValueFile, Uint32Array>();

  constructor(
    private readonly valueFiles: () => readonly ValueFile[],
    private readonly bytesMax: number,
  ) {}

  /** Returns an object that stands for the value at the reader's position, wherever the reader moves. */
  follow(reader: ScanReader): PackedValue {
    return new ScannedValue(reader, this);
  }

  /** Undefined beyond `bytesMax`. No table is evicted, because each compaction scans all files in the same order. */
  tableOf(valueFile: ValueFile): Uint32Array | undefined {
    if (!this.#tables.has(valueFile)) {
      const usedBytes = this.valueFiles().reduce((bytes, file) => bytes + (this.#tables.get(file)?.byteLength ?? 0), 0);
      const words = valueFile.index.count * entryWords;
      if (usedBytes + 4 * words <= this.bytesMax) this.#tables.set(valueFile, new Uint32Array(words));
    }
    return this.#tables.get(valueFile);
  }
}

class ScannedValue implements PackedValue {
  #valueFile: ValueFile | undefined;
  #table: Uint32Array | undefined;

  constructor(
    private readonly reader: ScanReader,
    private readonly checksums: ValueChecksums,
  ) {}

  get length(): number {
    return this.reader.block.valueLength;
  }

  checksum(): number {
    const { valueFile, block, blockNumber, storedChecksum } = this.reader;
    if (valueFile !== this.#valueFile) {
      this.#valueFile = valueFile;
      this.#table = this.checksums.tableOf(valueFile);
    }
    const table = this.#table;
    // The format allows more rows in a block than this release writes.
    if (table === undefined || block.position >= packedBlock.rowsMax) return this.#compute();
    const entry = blockNumber * entryWords;
    if (table[entry] !== storedChecksum) {
      table.fill(unknown, entry, entry + entryWords);
      table[entry] = storedChecksum;
    }
    const at = entry + 1 + block.position;
    if (table[at] === unknown) table[at] = this.#compute();
    return table[at] as number;
  }

  #compute(): number {
    return checksum(this.reader.block.value(), 0, this.length, 0);
  }
}
