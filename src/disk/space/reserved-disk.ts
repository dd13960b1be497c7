/**
 * A `Disk` whose writes survive a full disk: they get space from the reserve, or wait for free space.
 *
 * Retrying a write is safe, unlike retrying a sync. All of its bytes are written again, and all earlier ones were
 * durable before it began.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { DiskFailure, type DiskFile, type Done } from '../../formats/wal/disk.js';
import { segmentBytes } from '../../formats/wal/format.js';
import { type DiskOptions, NodeDisk } from '../os/node-disk.js';
import type { Volume } from './volume.js';

export class ReservedDisk extends NodeDisk {
  readonly #volume: Volume;

  constructor(volume: Volume, options: DiskOptions = {}) {
    super(options);
    this.#volume = volume;
  }

  isLowOnSpace(): boolean {
    return this.#volume.headroomBytes < 2 * this.io.scaled(segmentBytes);
  }

  override open(path: string): DiskFile {
    const file = this.#volume.retryCreate(() => super.open(path));
    return new ReservedFile(file, this.#volume);
  }

  override rename(from: string, to: string, done: Done): void {
    super.rename(from, to, (failure) => {
      if (failure === undefined) done(undefined);
      else
        toCallback(
          this.#volume.retryWrite(failure, 0, () => this.renameNow(from, to)),
          done,
        );
    });
  }
}

class ReservedFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #volume: Volume;

  // The write in flight.
  #bytes: Bytes = noBytes;
  #length = 0;
  #offset = 0;
  #done: Done = () => {};
  readonly #retryWrite = () => this.#file.writeNow(this.#bytes, this.#length, this.#offset);
  readonly #onWritten: Done = (failure) => {
    if (failure === undefined) this.#done(undefined);
    else toCallback(this.#volume.retryWrite(failure, this.#length, this.#retryWrite), this.#done);
  };

  constructor(file: DiskFile, volume: Volume) {
    this.path = file.path;
    this.#file = file;
    this.#volume = volume;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  write(bytes: Bytes, length: number, offset: number, done: Done): void {
    this.#bytes = bytes;
    this.#length = length;
    this.#offset = offset;
    this.#done = done;
    this.#file.write(bytes, length, offset, this.#onWritten);
  }

  truncate(sizeBytes: number, done: Done): void {
    this.#file.truncate(sizeBytes, done);
  }

  /** Writes synchronously, without the reserve. Used only at startup, never for data an existing member needs. */
  writeNow(bytes: Bytes, length: number, offset: number): void {
    this.#file.writeNow(bytes, length, offset);
  }

  truncateNow(sizeBytes: number): void {
    this.#file.truncateNow(sizeBytes);
  }

  syncNow(): void {
    this.#file.syncNow();
  }

  close(): void {
    this.#file.close();
  }
}

function toCallback(work: Promise<void>, done: Done): void {
  void work.then(
    () => done(undefined),
    (cause: unknown) => {
      if (!(cause instanceof DiskFailure)) throw cause;
      done(cause);
    },
  );
}
