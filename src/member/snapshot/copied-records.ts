/** Copies of records, packed into one buffer, because one object per lease could use too much memory. */
import type { Bytes } from '../../base/bytes.js';

const headerBytes = 8;

export class CopiedRecords {
  #bytes: Bytes = new Uint8Array(4096);
  #view = new DataView(this.#bytes.buffer);
  /** The end of the last record, where the next one is written. */
  end = 0;

  add(key: Bytes, value: Bytes): void {
    const neededBytes = this.end + headerBytes + key.length + value.length;
    if (neededBytes > this.#bytes.length) this.#grow(neededBytes);
    this.#view.setUint32(this.end, key.length);
    this.#view.setUint32(this.end + 4, value.length);
    this.#bytes.set(key, this.end + headerBytes);
    this.#bytes.set(value, this.end + headerBytes + key.length);
    this.end = neededBytes;
  }

  /** Passes the record at `at` to `visit`, and returns the position of the next one. */
  read(at: number, visit: (key: Bytes, value: Bytes) => void): number {
    const keyAt = at + headerBytes;
    const valueAt = keyAt + this.#view.getUint32(at);
    const next = valueAt + this.#view.getUint32(at + 4);
    visit(this.#bytes.subarray(keyAt, valueAt), this.#bytes.subarray(valueAt, next));
    return next;
  }

  #grow(neededBytes: number): void {
    const larger = new Uint8Array(Math.max(neededBytes, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, this.end));
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}
