/**
 * The catalog's path, and the encoding of its entries. Numbers in names are big-endian.
 *
 *     bucket, 0, key                  -> the record's value
 *     0, 'S', number 8                -> length 8 | dropped bytes 8 | rows 4 | drop lists 4 | uncompressed length 8
 *     0, 'I', number 8, chunk 4       -> packed index of 256 blocks
 *     0, 'D', number 8, sequence 4    -> dropped rows, 4 each
 */
import { join } from 'node:path';
import { byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';
import { nodeIo } from '../node-io.js';

export type EntryVisitor = (name: Bytes, value: Bytes) => void;

export const manifestIn = (folder: string): string => join(folder, 'catalog');
/** The catalog's path in formats 1 to 3. */
export const lmdbCatalogIn = (folder: string): string => join(folder, 'book.lmdb');

/** The catalog's path in a values folder. During a migration both formats exist, and the newer wins. */
export const catalogIn = (folder: string, io = nodeIo): string =>
  !io.exists(manifestIn(folder)) && io.exists(lmdbCatalogIn(folder)) ? lmdbCatalogIn(folder) : manifestIn(folder);

/** Encodes a record's entry name. Bucket names are ASCII. */
export function recordName(bucket: string, key: Bytes): Bytes {
  const name = new Uint8Array(bucket.length + 1 + key.length);
  for (let i = 0; i < bucket.length; i++) name[i] = bucket.charCodeAt(i);
  name.set(key, bucket.length + 1);
  return name;
}

export function fileEntryName(kind: 'S' | 'I' | 'D', number: number, part?: number): Bytes {
  const { bytes, view } = byteView(new Uint8Array(part === undefined ? 10 : 14));
  bytes[1] = kind.charCodeAt(0);
  view.setBigUint64(2, BigInt(number));
  if (part !== undefined) view.setUint32(10, part);
  return bytes;
}

export const fileNumberIn = (name: Bytes): number => Number(byteView(name).view.getBigUint64(2));

/** The chunk number of a block index entry, or undefined for any other entry. */
export const indexChunkIn = (name: Bytes): number | undefined =>
  name[0] === 0 && name[1] === 0x49 ? byteView(name).view.getUint32(10) : undefined;

export const isDropList = (name: Bytes): boolean => name[0] === 0 && name[1] === 0x44;

/** The metadata of a value file that is needed at startup. See `ValueFile`. */
export interface StoredFile {
  readonly number: number;
  readonly length: number;
  readonly plainBytes: number;
  readonly droppedBytes: number;
  readonly rows: number;
  readonly dropLists: number;
}

export function storedFileBytes({
  length,
  plainBytes,
  droppedBytes,
  rows,
  dropLists,
}: Omit<StoredFile, 'number'>): Bytes {
  const { bytes, view } = byteView(new Uint8Array(32));
  view.setFloat64(0, length, true);
  view.setFloat64(8, droppedBytes, true);
  view.setUint32(16, rows, true);
  view.setUint32(20, dropLists, true);
  view.setFloat64(24, plainBytes, true);
  // Uncompressed files keep the shorter encoding of earlier formats.
  return plainBytes === length ? bytes.subarray(0, 24) : bytes;
}

export function readStoredFile(name: Bytes, value: Bytes): StoredFile {
  const { view } = byteView(value);
  return {
    number: fileNumberIn(name),
    length: view.getFloat64(0, true),
    plainBytes: view.getFloat64(value.length > 24 ? 24 : 0, true),
    droppedBytes: view.getFloat64(8, true),
    rows: view.getUint32(16, true),
    dropLists: view.getUint32(20, true),
  };
}

/** Visits the rows of a drop list. */
export function eachRow(list: Bytes, visit: (row: number) => void): void {
  const { view } = byteView(list);
  for (let at = 0; at < list.length; at += 4) visit(view.getUint32(at, true));
}
