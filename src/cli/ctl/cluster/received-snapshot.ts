/** Writes a snapshot to a file as it arrives, and checks it against the SHA-256 digest at its end. */
import { createHash } from 'node:crypto';
import type { OutputFile } from '../../../disk/offline/output-file.js';

/** The database is followed by its SHA-256. Its own size is a multiple of 512 bytes. */
const digestBytes = 32;
const sectorBytes = 512;
/** The write buffer size. Writing each 32 KiB message separately would cost more than the transfer. */
const batchBytes = 1 << 20;
/** The fsync interval. Dirty pages count against a container's memory limit and cannot be reclaimed. */
const unsyncedBytesMax = 16 << 20;

export class ReceivedSnapshot {
  readonly #file: Pick<OutputFile, 'write' | 'sync'>;
  readonly #digest = createHash('sha256');
  /** The write buffer. Each flush holds back the last `digestBytes`, which may be the trailing digest. */
  readonly #batch = Buffer.allocUnsafe(batchBytes + digestBytes);
  #bufferedBytes = 0;
  #writtenBytes = 0;

  constructor(file: Pick<OutputFile, 'write' | 'sync'>) {
    this.#file = file;
  }

  async add(piece: Uint8Array): Promise<void> {
    for (let at = 0; at < piece.length;) {
      const length = Math.min(piece.length - at, this.#batch.length - this.#bufferedBytes);
      this.#batch.set(piece.subarray(at, at + length), this.#bufferedBytes);
      this.#bufferedBytes += length;
      at += length;
      if (this.#bufferedBytes === this.#batch.length) await this.#writeBatch();
    }
  }

  /** Resolves when the file is complete. Rejects if the snapshot is incomplete or damaged. */
  async finish(): Promise<void> {
    const bytes = this.#writtenBytes + this.#bufferedBytes;
    if (bytes % sectorBytes !== digestBytes) throw new Error(`sha256 checksum not found [bytes: ${bytes}]`);
    const rest = this.#batch.subarray(0, this.#bufferedBytes);
    if (!this.#digest.update(rest.subarray(0, -digestBytes)).digest().equals(rest.subarray(-digestBytes)))
      throw new Error('the snapshot was corrupted in transit: checksum mismatch');
    await this.#file.write(rest);
  }

  async #writeBatch(): Promise<void> {
    const batch = this.#batch.subarray(0, batchBytes);
    this.#digest.update(batch);
    await this.#file.write(batch);
    this.#batch.copyWithin(0, batchBytes);
    this.#bufferedBytes = digestBytes;
    this.#writtenBytes += batchBytes;
    if (this.#writtenBytes % unsyncedBytesMax === 0) await this.#file.sync();
  }
}
