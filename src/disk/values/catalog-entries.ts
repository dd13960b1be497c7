/** The place of the catalog, and its entries about value files. Unlike `catalog.ts`, this does not load LMDB. */
import { join } from 'node:path';

/** The catalog's file in a folder of values. */
export const catalogIn = (folder: string): string => join(folder, 'book.lmdb');

/** What a start needs to know about a value file. */
export interface StoredFile {
  readonly number: number;
  readonly length: number;
  readonly droppedBytes: number;
  readonly rows: number;
  readonly dropLists: number;
}

export function readStoredFile(key: Buffer, value: Buffer): StoredFile {
  return {
    number: Number(key.readBigUInt64BE(1)),
    length: value.readDoubleLE(0),
    droppedBytes: value.readDoubleLE(8),
    rows: value.readUInt32LE(16),
    dropLists: value.readUInt32LE(20),
  };
}

/** Visits the rows of a drop list. */
export function eachRow(list: Buffer, visit: (row: number) => void): void {
  for (let at = 0; at < list.length; at += 4) visit(list.readUInt32LE(at));
}
