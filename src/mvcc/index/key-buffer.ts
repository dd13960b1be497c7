/** A reusable buffer for assembling keys without allocating. */
import type { Bytes } from '../../base/bytes.js';

/** Views of keys up to this length are cached. Longer ones are created on demand. */
const cachedLengthMax = 1024;

export class KeyBuffer {
  bytes: Bytes = new Uint8Array(cachedLengthMax);
  length = 0;
  #views: (Bytes | undefined)[] = [];

  /** Ensures capacity for `length` bytes and keeps the current content. */
  reserve(length: number): void {
    if (length <= this.bytes.length) return;
    const larger = new Uint8Array(Math.max(length, 2 * this.bytes.length));
    larger.set(this.bytes);
    this.bytes = larger;
    this.#views = [];
  }

  copyFrom(key: Bytes): void {
    this.reserve(key.length);
    this.bytes.set(key);
    this.length = key.length;
  }

  /**
   * Returns the key without copying; valid until the buffer is reused. One subarray is cached per length, because
   * allocating it would dominate the cost of a scan.
   */
  view(): Bytes {
    if (this.length > cachedLengthMax) return this.bytes.subarray(0, this.length);
    const cached = this.#views[this.length];
    if (cached !== undefined) return cached;
    const view = this.bytes.subarray(0, this.length);
    if (this.#views.length === 0) this.#views = new Array(cachedLengthMax + 1);
    this.#views[this.length] = view;
    return view;
  }

  copy(): Bytes {
    return this.bytes.slice(0, this.length);
  }
}
