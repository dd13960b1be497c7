/**
 * An arena for one turn's responses. They are usually written to the kernel by the end of the turn, so the next turn
 * reuses the buffer. This keeps it in the CPU cache and creates no garbage.
 */
const sizeBytes = 256 * 1024;

export class TurnMemory {
  /** Allocated lazily, because many members serve only gRPC. */
  #bytes = new Uint8Array(0);
  #at = 0;

  /** Returns `length` bytes, which are not zeroed and are valid until the next `rewind`. */
  allocate(length: number): Uint8Array {
    if (length > sizeBytes / 8) return new Uint8Array(length);
    if (this.#at + length > this.#bytes.length) {
      this.#bytes = new Uint8Array(sizeBytes);
      this.#at = 0;
    }
    const start = this.#at;
    this.#at += length;
    return this.#bytes.subarray(start, this.#at);
  }

  /** Returns a copy if the next turn would overwrite these bytes, and the bytes themselves otherwise. */
  retain(bytes: Uint8Array): Uint8Array {
    return bytes.buffer === this.#bytes.buffer ? Buffer.from(bytes) : bytes;
  }

  rewind(): void {
    this.#at = 0;
  }
}
