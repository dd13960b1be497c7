/**
 * The stored form of a block of revisions: the unit that is checksummed, read and cached.
 *
 *     block   checksum 4 | bytes after this field, with the kind in the top two bits 4 | body
 *     row     main, low 4 | main, high 21 bits, and the top bit for a tombstone 4 | sub 4 | length 4 | value
 *
 *     kind         body
 *     plain        rows
 *     zstd         bytes of the rows 4 | summary 8 | content | zeroes, which a repair may add
 *     lz           bytes of the rows 4 | content | zeroes. Only format 4 wrote these: see `migrations/lz-blocks.ts`.
 *     dictionary   see `dictionary.ts`
 *
 * The content is one frame with all rows. In a block above `blockBytesMax`, each value is compressed by itself instead,
 * so that a read unpacks only what it needs. Such a value has one frame for each 128 KiB, which is empty if the value is:
 *
 *     packed row   the row's header 16 | CRC-32C of the value 4, not with lz | (bytes of the frame 4 | frame)...
 *
 * Numbers are little-endian. The checksum (CRC-32C) covers everything after it. Revisions ascend within a block.
 */
import { type ByteView, byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import { combineCrc32c, crc32c } from '../../base/hashes/crc32c.js';
import { revisionBytes, writeRevision } from '../../mvcc/revision-bytes.js';
import { checksum } from '../checksum.js';

export const blockHeaderBytes = 8;
export const rowHeaderBytes = 16;
/** The largest block that is compressed as a whole. */
export const blockBytesMax = 4096;
export const tombstoneBit = 0x8000_0000;

export const blockKind = { plain: 0, dictionary: 1, lz: 2, zstd: 3 } as const;
/** Where the content of a compressed block begins. */
export const contentAt = { lz: 12, zstd: 20 } as const;
const summaryAt = 12;
const kindShift = 30;
/** The size limit of a block. It exceeds any request, so a larger length means that the header is damaged. */
export const blockBytesLimit = 1 << kindShift;

export const kindAt = (view: DataView, start: number): number => view.getUint32(start + 4, true) >>> kindShift;

/** The length of the stored block whose header is at `start`. */
export const storedBytesAt = (view: DataView, start: number): number =>
  blockHeaderBytes + (view.getUint32(start + 4, true) & (blockBytesLimit - 1));

/** The length of a compressed block's rows, or of a dictionary. */
export const unpackedBytesAt = (view: DataView, start: number): number =>
  view.getUint32(start + blockHeaderBytes, true);

/** Whether the length and the checksum of a stored block match its bytes. */
export const isIntact = ({ bytes, view }: ByteView, start: number, end: number): boolean =>
  end - start >= blockHeaderBytes + 4 &&
  storedBytesAt(view, start) === end - start &&
  checksum(bytes, start + 4, end, 0) === view.getUint32(start, true);

/** Writes the header of a block whose body is complete. */
export function seal(block: Bytes, kind: number): Bytes {
  const { view } = byteView(block);
  view.setInt32(4, (kind << kindShift) | (block.length - blockHeaderBytes), true);
  view.setUint32(0, checksum(block, 4, block.length, 0), true);
  return block;
}

/** Returns a copy of a compressed block, padded with zeroes to at least `length` bytes. */
export function padded(block: Bytes, length: number): Bytes {
  const copy = new Uint8Array(Math.max(length, block.length));
  copy.set(block);
  return seal(copy, kindAt(byteView(block).view, 0));
}

const revisionKey = new Uint8Array(revisionBytes + 1);

interface RowHeader {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
  readonly valueLength: number;
}

/**
 * What the rows of a block add to etcd's hash: the CRC-32C and the length of their revisions and values, as etcd stores
 * them. It does not depend on the compressed bytes, so a repair also uses it to prove the rows.
 */
export class Summary {
  checksum = 0;
  bytes = 0;

  /** Reads the summary of the zstd block at `start`. */
  static at(view: DataView, start: number): Summary {
    const summary = new Summary();
    summary.checksum = view.getUint32(start + summaryAt, true);
    summary.bytes = view.getUint32(start + summaryAt + 4, true);
    return summary;
  }

  add({ main, sub, isTombstone, valueLength }: RowHeader, valueChecksum: number): void {
    const keyBytes = writeRevision(revisionKey, 0, main, sub, isTombstone);
    this.checksum = combineCrc32c(crc32c(revisionKey, 0, keyBytes, this.checksum), valueChecksum, valueLength);
    this.bytes += keyBytes + valueLength;
  }

  equals(other: Summary): boolean {
    return this.checksum === other.checksum && this.bytes === other.bytes;
  }

  /** Writes the summary into the block at the start of `view`. */
  write(view: DataView): void {
    view.setUint32(summaryAt, this.checksum, true);
    view.setUint32(summaryAt + 4, this.bytes, true);
  }
}
