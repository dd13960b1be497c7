/** The bytes of a database file, in bbolt's format or in LMDB's. */
import type { Bytes } from '../base/bytes.js';

export interface DatabaseSource {
  readonly sizeBytes: number;
  /** Reads exactly `length` bytes, which must lie within the file. The result is valid until the next read. */
  read(offset: number, length: number): Bytes;
}
