/**
 * Allocates small byte arrays from large ones.
 *
 * A separate `Uint8Array` has its own memory outside the heap: creating one of 300 bytes takes 0.7 us, a subarray takes
 * 0.1 us. A subarray keeps its entire slab alive. So use a slab for bytes with similar lifetimes, such as written
 * values, which live until they are committed.
 */
import { type Bytes, utf8, utf8Into } from '../bytes.js';

/** The most UTF-8 bytes that one UTF-16 code unit takes. */
const charBytesMax = 3;

export class Slab {
  #bytes: Bytes;
  #at = 0;

  constructor(readonly sizeBytes = 64 * 1024) {
    this.#bytes = new Uint8Array(sizeBytes);
  }

  /** Returns `length` unshared zero bytes. Long arrays get their own memory, so that little of a slab is wasted. */
  allocate(length: number): Bytes {
    if (length > this.sizeBytes / 8) return new Uint8Array(length);
    if (this.#at + length > this.sizeBytes) {
      this.#bytes = new Uint8Array(this.sizeBytes);
      this.#at = 0;
    }
    const start = this.#at;
    this.#at += length;
    return this.#bytes.subarray(start, this.#at);
  }

  /** Encodes a text. */
  utf8(text: string): Bytes {
    const length = text.length * charBytesMax;
    if (length > this.sizeBytes / 8) return utf8(text);
    const target = this.allocate(length);
    const written = utf8Into(text, target);
    this.#at -= length - written;
    return target.subarray(0, written);
  }

  /** Returns a copy of `bytes[start, end)`. */
  copy(bytes: Bytes, start: number, end: number): Bytes {
    if (end - start > this.sizeBytes / 8) return bytes.slice(start, end);
    const copy = this.allocate(end - start);
    copy.set(bytes.subarray(start, end));
    return copy;
  }
}
