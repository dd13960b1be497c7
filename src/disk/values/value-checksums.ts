/**
 * Caches the CRC-32C of individually compressed values, so that compactions, `HashKV` and `Hash` need not unpack them
 * again.
 *
 * Rule: a checksum is used only for the stored bytes that it was computed from. The cache is keyed by file and by block
 * checksum, which each scan verifies. So the hash still detects a value that a copy or a repair changed.
 */
import type { CompressedValue } from '../../mvcc/value-store.js';
import { checksum } from '../checksum.js';
import { packedBlock } from './block.js';
import type { ScanReader } from './scan-reader.js';
import type { ValueFile } from './value-file.js';

/** The size of a block's cache entry: the block's checksum, then one checksum per value. */
const entryWords = 1 + packedBlock.rowsMax;
/** Marks an empty slot. A value whose real checksum is 0 is unpacked every time. */
const notCached = 0;

export class ValueChecksums {
  readonly #tables = new WeakMap<ValueFile, Uint32Array>();

  constructor(
    private readonly valueFiles: () => readonly ValueFile[],
    private readonly bytesMax: number,
  ) {}

  /** Returns a live handle to the reader's current value. It tracks the reader as it advances. */
  currentValueOf(reader: ScanReader): CompressedValue {
    return new ScannedValue(reader, this);
  }

  /**
   * Returns the file's cached checksums, or undefined if the tables of all files would exceed `bytesMax`. No table is
   * evicted to make space: scans read the files in order, so each table would be evicted before its next use.
   */
  tableOf(valueFile: ValueFile): Uint32Array | undefined {
    if (!this.#tables.has(valueFile)) {
      const usedBytes = this.valueFiles().reduce((bytes, file) => bytes + (this.#tables.get(file)?.byteLength ?? 0), 0);
      const words = valueFile.index.count * entryWords;
      if (usedBytes + 4 * words <= this.bytesMax) this.#tables.set(valueFile, new Uint32Array(words));
    }
    return this.#tables.get(valueFile);
  }
}

class ScannedValue implements CompressedValue {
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
    // An entry has `rowsMax` slots, but the format allows more rows. Caching those would overwrite the next entry.
    if (table === undefined || block.position >= packedBlock.rowsMax) return this.#compute();
    const entry = blockNumber * entryWords;
    if (table[entry] !== storedChecksum) {
      table.fill(notCached, entry, entry + entryWords);
      table[entry] = storedChecksum;
    }
    const at = entry + 1 + block.position;
    if (table[at] === notCached) table[at] = this.#compute();
    return table[at] as number;
  }

  #compute(): number {
    return checksum(this.reader.block.value(), 0, this.length, 0);
  }
}
