/**
 * Prepares the next segment while the current one fills, so that starting a new segment does not wait for disk space to
 * be allocated.
 *
 * Zeroes are written at twice the pace of the log, one chunk at a time. An idle member writes none, and a busy one has
 * the whole next segment ready when the current one is half full. The zeroes are actually written, not just reserved: a
 * later write then changes data only, and a sync does not wait for the file system's own journal. That helps only small
 * writes. Large writes amortize the sync over many entries, and need the bandwidth.
 */
import { check } from '../../base/check.js';
import { temporaryNames } from './directory.js';
import { type Disk, DiskFailure, type DiskFile } from './disk.js';

const zeroes = new Uint8Array(128 << 10);
/** Preparing the next segment starts when this fraction of the current one is full. */
const startFraction = 1 / 64;
/** No zeroes are written while the log's recent writes are longer than this on average. */
const meanWriteBytesMax = 12 << 10;
const smoothingFactor = 1 / 64;

export class SegmentPreallocator {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #segmentBytes: number;
  readonly #onFailure: (failure: DiskFailure) => void;
  #next: DiskFile | undefined;
  #createdCount = 0;
  #zeroedTo = 0;
  #meanWriteBytes = 0;
  #zeroing = false;
  #hasZeroes = false;
  #waiter: ((file: DiskFile) => void) | undefined;
  #closed = false;
  readonly #zeroedCallback = (failure: DiskFailure | undefined) => this.#onZeroed(failure);

  constructor(disk: Disk, directory: string, segmentBytes: number, onFailure: (failure: DiskFailure) => void) {
    this.#disk = disk;
    this.#directory = directory;
    this.#segmentBytes = segmentBytes;
    this.#onFailure = onFailure;
  }

  /** Called when a write of `bytes` has brought the log to `offset` in the current segment. */
  onLogWrite(offset: number, bytes: number): void {
    this.#meanWriteBytes += (bytes - this.#meanWriteBytes) * smoothingFactor;
    const size = this.#segmentBytes;
    if (this.#zeroing || this.#closed || offset < size * startFraction) return;
    if (this.#disk.isLowOnSpace?.() === true) return this.#freeSpace();
    const next = this.#next ?? this.#create('early');
    if (next === undefined) return;
    const length = Math.min(zeroes.length, size - this.#zeroedTo);
    if (length === 0 || this.#zeroedTo >= offset * 2 || this.#meanWriteBytes > meanWriteBytesMax) return;
    this.#zeroing = true;
    this.#hasZeroes = true;
    next.write(zeroes, length, this.#zeroedTo, this.#zeroedCallback);
    this.#zeroedTo += length;
  }

  /** Hands over the next segment as soon as no write to it is in flight. */
  take(waiter: (file: DiskFile) => void): void {
    check(this.#waiter === undefined, 'only one new segment is started at a time');
    if (this.#zeroing) this.#waiter = waiter;
    else this.#handOver(waiter);
  }

  close(): void {
    this.#closed = true;
    if (this.#next === undefined || this.#zeroing) return;
    const { path } = this.#next;
    this.#next.close();
    this.#next = undefined;
    this.#disk.remove(path, () => {});
  }

  #handOver(waiter: (file: DiskFile) => void): void {
    const file = this.#next ?? this.#create('needed');
    this.#next = undefined;
    this.#zeroedTo = 0;
    this.#hasZeroes = false;
    if (file !== undefined) waiter(file);
  }

  /** Creates the next segment's file. Alternates between two names, because the last rename may be in flight. */
  #create(when: 'early' | 'needed'): DiskFile | undefined {
    const path = `${this.#directory}/${temporaryNames[this.#createdCount % 2]}`;
    try {
      // Always creates a new file, because an existing one may contain records.
      this.#disk.removeNow(path);
      this.#next = this.#disk.open(path);
      this.#createdCount++;
      this.#next.truncateNow(this.#segmentBytes);
      return this.#next;
    } catch (error) {
      if (!(error instanceof DiskFailure)) throw error;
      // Running out of file descriptors is not fatal yet, because creation is retried when the segment is needed.
      if (when === 'needed' || (error.code !== 'EMFILE' && error.code !== 'ENFILE')) this.#onFailure(error);
      return undefined;
    }
  }

  #onZeroed(failure: DiskFailure | undefined): void {
    this.#zeroing = false;
    const waiter = this.#waiter;
    this.#waiter = undefined;
    const fatal = failure?.code === 'ENOSPC' || failure?.code === 'EDQUOT' ? this.#releaseZeroes() : failure;
    if (fatal !== undefined) this.#onFailure(fatal);
    else if (this.#closed) this.close();
    else if (waiter !== undefined) this.#handOver(waiter);
  }

  #freeSpace(): void {
    const failure = this.#hasZeroes ? this.#releaseZeroes() : undefined;
    if (failure !== undefined) this.#onFailure(failure);
  }

  /** Frees the blocks of the zero-filled segment, so that the log can use them on a full disk. */
  #releaseZeroes(): DiskFailure | undefined {
    this.#zeroedTo = this.#segmentBytes;
    this.#hasZeroes = false;
    try {
      this.#next?.truncateNow(0);
      this.#next?.truncateNow(this.#segmentBytes);
      return undefined;
    } catch (error) {
      if (!(error instanceof DiskFailure)) throw error;
      return error;
    }
  }
}
