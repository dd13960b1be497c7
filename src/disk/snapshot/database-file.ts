/** Reads a bbolt or LMDB file from the disk. Sequential reads are buffered ahead. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { BoltError } from '../../formats/bolt/format.js';
import type { DatabaseSource } from '../../formats/database-source.js';
import type { OpenFile } from '../io.js';
import { nodeIo } from '../node-io.js';

const readAheadBytes = 256 << 10;

export class DatabaseFile implements DatabaseSource {
  readonly sizeBytes: number;
  readonly #file: OpenFile;
  #window: Bytes = noBytes;
  readonly #readAheadBytes: number;
  #from = 0;
  #to = 0;

  constructor(path: string, io = nodeIo) {
    this.#readAheadBytes = io.scaled(readAheadBytes);
    this.#file = io.openNow(path, 'read');
    this.sizeBytes = this.#file.sizeNow();
  }

  read(offset: number, length: number): Bytes {
    if (offset < this.#from || offset + length > this.#to) this.#fill(offset, length);
    return this.#window.subarray(offset - this.#from, offset - this.#from + length);
  }

  close(): void {
    this.#file.closeNow();
  }

  /** Fills the buffer, reading ahead only if the access is sequential. */
  #fill(offset: number, length: number): void {
    const isSequential = offset >= this.#from && offset <= this.#to;
    const fillBytes = Math.min(Math.max(length, isSequential ? this.#readAheadBytes : 0), this.sizeBytes - offset);
    if (this.#window.length < fillBytes) this.#window = new Uint8Array(fillBytes);
    let read = 0;
    while (read < fillBytes) {
      const count = this.#file.readNow(this.#window, read, fillBytes - read, offset + read);
      if (count === 0) break;
      read += count;
    }
    this.#from = offset;
    this.#to = offset + read;
    if (read < length) throw new BoltError(undefined, `the file ends at ${this.#to}, before ${offset + length}`);
  }
}
