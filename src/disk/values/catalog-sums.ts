/**
 * Checksums of what the catalog holds. LMDB has none of its own, so a flipped bit in a record would be served, and one
 * in its name would hide it.
 *
 *     entry    value | checksum 4                   CRC-32C of the entry's name and its value
 *     summary  entries 8 | total 4 | checksum 4     how many entries there are, and the sum of their checksums
 *
 * Each transaction writes the summary. It shows an entry that is missing, or that comes from another transaction.
 * Format 1 has neither kind, and format 2 has no summary.
 */
import type { Bytes } from '../../base/bytes.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';

export const sumBytes = 4;
/** This entry of the tree of value files says that all entries have checksums. */
export const summedKey = Buffer.from('checksums');
/** This entry of the same tree holds the summary. Before format 3, it is empty. */
export const summaryKey = Buffer.from('committed');

/** `value` ends with `sumBytes` of room for the checksum. Returns the checksum. */
export function addSum(name: Buffer, value: Buffer): number {
  const end = value.length - sumBytes;
  const sum = sumOf(name, value, end);
  value.writeUInt32LE(sum, end);
  return sum;
}

export const storedSumOf = (stored: Uint8Array): number => uint32At(stored, stored.length - sumBytes);

/** Returns the value without its checksum. Throws if it is damaged. `path` is that of the catalog. */
export function checkedValue(path: string, name: Buffer, stored: Buffer): Buffer {
  const end = stored.length - sumBytes;
  if (end >= 0 && stored.readUInt32LE(end) === sumOf(name, stored, end)) return stored.subarray(0, end);
  throw damagedEntry(path, name);
}

/** Like `checkedValue`, for a name that is followed by its value, as in a page. */
export function checkEntry(path: string, bytes: Bytes, entry: Record<'start' | 'keyEnd' | 'end', number>): void {
  const { start, keyEnd, end } = entry;
  const at = end - sumBytes;
  if (at >= keyEnd && checksum(bytes, start, at, 0) === uint32At(bytes, at)) return;
  const name = bytes.subarray(start, keyEnd);
  if (end > keyEnd || !summedKey.equals(name)) throw damagedEntry(path, bufferOf(name));
}

/** For a value that has been checked. */
export const withoutSum = (stored: Bytes): Buffer =>
  Buffer.from(stored.buffer, stored.byteOffset, stored.length - sumBytes);

export const bufferOf = (bytes: Bytes): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function uint32At(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 3; i >= 0; i--) value = value * 256 + (bytes[at + i] as number);
  return value;
}

const damagedEntry = (path: string, name: Buffer): DamagedFile =>
  new DamagedFile(path, `the entry ${kindOf(name)} of the catalog is damaged`);

/** The readable beginning of a name. */
export const kindOf = (name: Buffer): string => /^\w*/.exec(name.toString('latin1'))?.[0] ?? '';

const sumOf = (name: Buffer, value: Buffer, end: number): number =>
  checksum(value, 0, end, checksum(name, 0, name.length, 0));

export class CatalogSummary {
  entries = 0;
  #total = 0;

  add(sum: number): void {
    this.entries++;
    this.#total = (this.#total + sum) >>> 0;
  }

  remove(sum: number): void {
    this.entries--;
    this.#total = (this.#total - sum) >>> 0;
  }

  encode(): Buffer {
    const value = Buffer.alloc(12 + sumBytes);
    value.writeDoubleLE(this.entries, 0);
    value.writeUInt32LE(this.#total, 8);
    addSum(summaryKey, value);
    return value;
  }

  static decode(path: string, stored: Buffer): CatalogSummary {
    const value = checkedValue(path, summaryKey, stored);
    const summary = new CatalogSummary();
    summary.entries = value.readDoubleLE(0);
    summary.#total = value.readUInt32LE(8);
    return summary;
  }
}

export function withRoom(bytes: Uint8Array): Buffer {
  const larger = Buffer.alloc(bytes.length + sumBytes);
  larger.set(bytes);
  return larger;
}
