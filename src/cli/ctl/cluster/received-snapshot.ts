/** Writes a snapshot to a file as it arrives, and checks it against the SHA-256 digest at its end. */
import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { syncFile } from '../../../disk/platform.js';

/** The database is followed by its SHA-256. Its own size is a multiple of 512 bytes. */
const digestBytes = 32;
const sectorBytes = 512;
/** Servers send 32 KiB at a time. A write for each would cost more than the transfer. */
const batchBytes = 1 << 20;
/** Pages that are not on disk yet count against a container's memory limit, and cannot be reclaimed. */
const unsyncedBytesMax = 16 << 20;

export class ReceivedSnapshot {
  readonly #file: Pick<FileHandle, 'fd' | 'writeFile'>;
  readonly #digest = createHash('sha256');
  /** The last `digestBytes` stay here after each write, because they may turn out to be the digest. */
  readonly #batch = Buffer.allocUnsafe(batchBytes + digestBytes);
  #filled = 0;
  #writtenBytes = 0;

  constructor(file: Pick<FileHandle, 'fd' | 'writeFile'>) {
    this.#file = file;
  }

  async add(piece: Uint8Array): Promise<void> {
    for (let at = 0; at < piece.length; ) {
      const length = Math.min(piece.length - at, this.#batch.length - this.#filled);
      this.#batch.set(piece.subarray(at, at + length), this.#filled);
      this.#filled += length;
      at += length;
      if (this.#filled === this.#batch.length) await this.#writeBatch();
    }
  }

  /** Resolves when the file is complete and durable. Rejects if the snapshot is incomplete or damaged. */
  async finish(): Promise<void> {
    const bytes = this.#writtenBytes + this.#filled;
    if (bytes % sectorBytes !== digestBytes) throw new Error(`sha256 checksum not found [bytes: ${bytes}]`);
    const rest = this.#batch.subarray(0, this.#filled);
    if (!this.#digest.update(rest.subarray(0, -digestBytes)).digest().equals(rest.subarray(-digestBytes)))
      throw new Error('the snapshot was corrupted in transit: checksum mismatch');
    await this.#file.writeFile(rest);
    await syncFile(this.#file.fd);
  }

  async #writeBatch(): Promise<void> {
    const batch = this.#batch.subarray(0, batchBytes);
    this.#digest.update(batch);
    // Unlike `write`, `writeFile` does not stop after a partial write.
    await this.#file.writeFile(batch);
    this.#batch.copyWithin(0, batchBytes);
    this.#filled = digestBytes;
    this.#writtenBytes += batchBytes;
    if (this.#writtenBytes % unsyncedBytesMax === 0) await syncFile(this.#file.fd);
  }
}
